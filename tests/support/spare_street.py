"""Ten homes with hourly readings, which are just enough for the public sums."""

from datetime import datetime, time, timedelta
from zoneinfo import ZoneInfo

from tests.support.trading_community import run

ZONE = ZoneInfo("Europe/Vienna")
POINTS = [f"AT{number + 1:031}" for number in range(20)]
TABLE = "Name;Zählpunkt;Richtung\n" + "".join(
    f"Home {number // 2 + 1:02};{point};{'Erzeugung' if number % 2 else 'Verbrauch'}\n"
    for number, point in enumerate(POINTS)
)
NOON_WH = [-500] * 5 + [1500] * 5
"""Export minus import of m1 to m10, which leaves a surplus of 5 kW."""
SUNNY_DAY = [NOON_WH if 8 <= hour < 16 else [-500] * 10 for hour in range(24)]


def list_hours(first, count):
    """Return the start of each hour of some days."""
    bounds = (datetime.combine(first + timedelta(days), time(), ZONE) for days in (0, count))
    start_s, end_s = (int(bound.timestamp()) for bound in bounds)
    return [datetime.fromtimestamp(at_s, ZONE) for at_s in range(start_s, end_s, 3600)]


def import_days(folder, first, count, net_wh=SUNNY_DAY):
    """Import equal days, given as the homes' export minus import in each hour."""
    rows = [";".join(["Zeit", *(f"{point} Wh" for point in POINTS)])]
    for start in list_hours(first, count):
        values = (str(max(0, sign * wh)) for wh in net_wh[start.hour] for sign in (-1, 1))
        rows.append(";".join([start.isoformat(), *values]))
    path = folder.parent / f"from-{first}.csv"
    path.write_text("\n".join(rows))
    run("community", "import", folder, path)
