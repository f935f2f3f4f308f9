"""A sharing community in which Ada's supplier has prices by time of day, with new readings."""

from datetime import date
from itertools import product

from tests.support.community_folder import ADA, SUN, new_office, take
from tests.support.sepa_office import configure
from tests.support.trading_community import run

from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.node.signer.keyfile import unlock

TABLE = (
    "Name;Zählpunkt;Richtung;von;bis\n"
    f"Ada;{ADA};Verbrauch;26.11.2026;01.12.2026\n"
    f"Sun;{SUN};Erzeugung;26.11.2026;01.12.2026\n"
)
NOVEMBER = [date(2026, 11, number) for number in range(26, 31)]
DECEMBER = [date(2026, 12, 1)]


def import_peaks(folder, days, hour, energy_wh):
    """Import days on which Ada consumes in one hour only, and the plant covers it."""
    rows = ["meter,start,import_wh,export_wh"]
    for day, start in product(days, range(24)):
        time = f"{day}T{start:02}:00+01:00"
        rows += [
            f"{ADA},{time},{energy_wh if start == hour else 0},",
            f"{SUN},{time},,{20_000 + 100 * (start % 2)}",
        ]
    path = folder.parent / "peaks.csv"
    path.write_text("\n".join(rows), "utf-8")
    take(Office.open(folder), path)


def invoice_november(parent):
    """Bill 2 kWh a day at noon for 12 cents, which her supplier sells for 14 and not for 36."""
    folder = configure(new_office(parent, TABLE), language='"en"').folder
    settings = folder / SETTINGS
    settings.write_text("grid_co2_g_per_kwh = 200\n" + settings.read_text("utf-8"), "utf-8")
    prices = "--retail", 36, "--retail-windows", "10:00-16:00 14"
    run("community", "supplier", folder, "m1", *prices)
    import_peaks(folder, NOVEMBER, 12, 2000)
    close(Office.open(folder), "2026-11", unlock(folder / KEY), date(2026, 12, 3))
    return folder
