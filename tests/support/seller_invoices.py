"""An organiser's market with two sellers, whose contracts cover 29 and 30 November."""

from datetime import date

from tests.support import contract_market
from tests.support.community_folder import SUNNY, take
from tests.support.contract_market import HOURLY_KWH, act, new_market, sign_contract
from tests.support.tariff_settings import edit_settings

from gridpact.community.actions.contracts import steps as actions

PERIOD = "2026-11"
FIRST_DAY = date(2026, 11, 29)
LAST_DAYS = {"first_day": FIRST_DAY, "last_day": date(2026, 11, 30)}
POINTS = contract_market.POINTS | {"Sol": f"AT{5:031}"}
TABLE = f"""Name;Zählpunkt;Richtung;Straße;PLZ;Ort;IBAN;USt-Status;UID;Mandatsdatum
Rosa;{POINTS["Rosa"]};Erzeugung;Feldweg 1;4020;Linz;AT483200000012345864;private;;
Ada;{POINTS["Ada"]};Verbrauch;Feldweg 2;4020;Linz;DE89370400440532013000;;;01.10.2026
Ben;{POINTS["Ben"]};Verbrauch;Feldweg 3;4020;Linz;;;;
Cyd;{POINTS["Cyd"]};Verbrauch;Feldweg 4;4020;Linz;;;;
Sol;{POINTS["Sol"]};Erzeugung;Feldweg 5;4020;Linz;AT026000000001349870;standard;ATU12345675;
"""


def make_market(folder):
    """Return the market with its readings. Each buyer uses its whole shares.

    Ada buys from Rosa, whose price rises on the 30th, and from Sol through the organiser.
    Ben buys from Rosa, and Cyd gets a gift from her.
    """
    office = edit_settings(new_market(folder, TABLE), creditor_id='"AT61ZZZ01234567890"')
    contract = sign_contract(office, "Ada", 12.5, 10, **LAST_DAYS)
    act(
        actions.change_price,
        office,
        "Rosa",
        contract.id,
        price_micro_per_kwh=120_000,
        first_day=date(2026, 11, 30),
    )
    sign_contract(office, "Ben", 25, 9, **LAST_DAYS)
    sign_contract(office, "Cyd", 12.5, 0, **LAST_DAYS)
    sign_contract(office, "Ada", 12.5, 15, seller="Sol", through_organiser=True, **LAST_DAYS)
    import_all(office)
    return office


def import_all(office, first=FIRST_DAY, count=2, **changed_kwh):
    """Import the file of `write_readings`."""
    return take(office, write_readings(office, first, count, **changed_kwh))


def write_readings(office, first, count, **changed_kwh):
    """Write the hourly readings of all five members for days of November."""
    hourly_kwh = HOURLY_KWH | {"Sol": 4} | changed_kwh
    rows = [";".join(["Zeit", *POINTS.values()])]
    for day in range(first.day, first.day + count):
        for hour in range(24):
            is_idle = dict.fromkeys(("Rosa", "Sol"), hour not in SUNNY)
            cells = (f"{0 if is_idle.get(name) else hourly_kwh[name]:.2f}" for name in POINTS)
            rows.append(";".join([f"{day}.11.2026 {hour:02}:00", *cells]))
    path = office.folder.parent / "readings.csv"
    path.write_text("\n".join(rows) + "\n", encoding="utf-8")
    return path
