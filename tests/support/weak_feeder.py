"""A community on the examples' weak feeder, with hourly slots from 1 June 2027 in Vienna.

The members m1 to m3 take 4 kWh an hour. The others only feed in: m4 has 2 kW, and m5 to m8 10 kW.
"""

from datetime import date, datetime, time
from pathlib import Path
from zoneinfo import ZoneInfo

from tests.support.trading_community import found, run

from gridpact.core.model import Side
from gridpact.ledger.rules.grid_limits import find_limit_wh, list_limits

FEEDER = Path(__file__).parents[2] / "examples/weak-feeder"
FIRST = date(2027, 6, 1)
PLANTS_KW = {"m1": 0, "m2": 0, "m3": 0, "m4": 2, "m5": 10, "m6": 10, "m7": 10, "m8": 10}
POINTS = {member: f"AT{member[1]:0>31}" for member in PLANTS_KW}
TABLE = "Name;Zählpunkt;Richtung;Anlage (kWp);Bus\n" + "".join(
    f"Home {member};{POINTS[member]};{'Erzeugung' if kw else 'Verbrauch'};{kw or ''};"
    f"home-{member[1]}\n"
    for member, kw in PLANTS_KW.items()
)
SUN_PERCENT = {7: 20, 8: 45, 9: 70, 10: 85, 11: 95, 12: 100, 13: 100, 14: 90, 15: 70, 16: 40}


def found_on_feeder(parent, market="auction", *options):
    """Create the community with grid limits, and return its folder."""
    options = ("--start", FIRST, "--grid", f"csv:{FEEDER}", "--grid-limits", *options)
    return found(parent, market, *options, table=TABLE).folder


def locate_hour(day, hour):
    """Return the Unix seconds of an hour."""
    start_s = int(datetime.combine(day, time(hour), ZoneInfo("Europe/Vienna")).timestamp())
    return range(start_s, start_s + 3600)


def measure(day, view=None, load_wh=4000):
    """Return each member's Wh by hour on a sunny day; + is export. With a view, homes obey."""
    net_wh = {}
    for member, kw in PLANTS_KW.items():
        limits = list_limits(view, view.genesis.markets[0].market, member) if view else []
        net_wh[member] = []
        for hour in range(24):
            wanted_wh = kw * 10 * SUN_PERCENT.get(hour, 0) if kw else load_wh
            limit_wh = find_limit_wh(limits, locate_hour(day, hour), Side.OFFER if kw else Side.BID)
            energy_wh = wanted_wh if limit_wh is None else min(wanted_wh, limit_wh)
            net_wh[member].append(energy_wh if kw else -energy_wh)
    return net_wh


def import_day(folder, day, net_wh, *options):
    """Import the grid operator's file of a day."""
    rows = [";".join(("Zeit", *POINTS.values()))]
    for hour in range(24):
        cells = (f"{abs(net_wh[member][hour]) / 1000:.3f}".replace(".", ",") for member in POINTS)
        rows.append(";".join((f"{day:%d.%m.%Y} {hour:02}:00", *cells)))
    path = folder.parent / f"{day}.csv"
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    return run("community", "import", folder, path, *options)
