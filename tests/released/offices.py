"""Recorders of a trading community and an organiser's market.

Both have the members of `community.py`, and September 2024 invoiced. They are written through
commands, except for a battery's reports.
"""

import json
import shutil
from collections.abc import Callable
from datetime import date, datetime, timedelta
from pathlib import Path

from tests.released.community import (
    OWN_PLANT,
    VIENNA,
    admit_members,
    at_time,
    create_community,
    import_readings,
    read_october,
    run_office,
    write_expected,
    write_readings,
)

from gridpact.community.actions.trading.battery_reports import report_battery
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.members.battery_reports import list_battery_reports
from gridpact.community.office import MARKET
from gridpact.core.model import CarbonStatement
from gridpact.ledger.carbon.corrections import read_corrected_carbon
from gridpact.ledger.carbon.days import get_carbon_day
from gridpact.ledger.rules.keys import carbon_key
from gridpact.operations.view import read_ledger

TRADING_MEMBERS = """\
Name;Zählpunkt;Richtung;von;bis;Straße;PLZ;Ort;Anlage (kWp);Technologie;CO2 g/kWh
Ada Moser;{};Verbrauch;24.09.2024;03.10.2024;Weg 1;4020;Linz;;;
Ben Kern;{};Verbrauch;24.09.2024;03.10.2024;Weg 2;4020;Linz;;;
Ben Kern;{};Einspeisung;24.09.2024;03.10.2024;Weg 2;4020;Linz;7;gas;450
Cleo Größ;{};Verbrauch;24.09.2024;03.10.2024;Weg 3;4020;Linz;;;
"""
"""The members leave on 3 October, which makes the rest of the month cheap to run."""
TIME_OF_DAY = "10:00-13:00 mon-fri feed_in=5; 15:00-18:00 retail=42"


def record_trading(folder: Path) -> None:
    """Record a sharing community that has moved to an auction, on a stepped clock.

    September is corrected, invoiced and archived. The market stops in the night to 3 October, with
    open orders and with trades that wait for their readings. Ben's plant burns gas, and the prices
    of the members' suppliers apply. All time windows lie in hours in which the plant runs.
    """
    with at_time("2024-09-29 10:00"):
        create_community(folder)
        admit_members(folder, TRADING_MEMBERS)
        import_readings(folder, date(2024, 9, 24), 5)
        run_office(folder, "supplier", "Ada Moser", "--retail", 30)
        market = ("--market", "auction", "--start", "2024-09-30", "--slot-minutes", 60)
        terms = ("--term", "wait=2d", "--term", "correction_days=1", "--carbon", 200)
        run_office(folder, "move", *market, *terms, "--rehearsal", "stepped", "--copy", "moved")
    shutil.rmtree(folder / "sonnfeld")
    (folder / "moved").rename(folder / "sonnfeld")
    admit_members(folder, TRADING_MEMBERS)  # Only a market reads the columns of the plant.
    run_office(folder, "instruct", "Ben Kern", "--set", "sell_above=12")
    run_office(folder, "instruct", "Ben Kern", "--set", "battery={capacity_kwh=6.4, power_kw=5}")
    new_terms = ("network_fee=4", "carbon=250", f"time_of_day={TIME_OF_DAY}")
    run_office(folder, "terms", *new_terms, "--from", "2024-10-02")
    run_office(
        folder, "supplier", "Ada Moser", "--retail", 28, "--retail-windows", "09:00-12:00 16"
    )
    run_office(
        folder, "supplier", "Ben Kern", "--feed-in", 7, "--feed-in-windows", "14:00-16:00 15"
    )
    import_intensities(folder)
    run_office(folder, "allowances", "--set", "per_day=2.5")
    run_office(folder, "advance", "2024-10-01")
    import_readings(folder, date(2024, 9, 29), 2)
    run_office(folder, "advance", "2024-10-03")
    import_readings(folder, date(2024, 9, 30), 1, extra_wh=400)  # This day is final by now.
    run_office(folder, "close", "2024-09")
    write_readings(folder / "october.csv", date(2024, 10, 1), 3)
    report_charge(folder)
    write_expected(
        folder,
        resume_trading,
        afterwards={"carbon": read_carbon},
        battery=read_battery(folder),
        suppliers=read_suppliers(folder),
        corrected_carbon=read_carbon_correction(folder),
    )


def import_intensities(folder: Path) -> None:
    """Import the grid's carbon intensity from 30 September until noon on the members' last day."""
    start = datetime(2024, 9, 30, tzinfo=VIENNA)
    rows = (f"{(start + timedelta(hours=hour)).isoformat()},{90 + 3 * hour}" for hour in range(84))
    path = folder / "station.csv"
    path.write_text("\n".join(["start,intensity (g CO2/kWh)", *rows]) + "\n", "utf-8")
    run_office(folder, "import", path.name)
    path.unlink()


def read_suppliers(folder: Path) -> dict[str, object]:
    """Return the prices of each member's supplier by their first day, as the office has them."""
    return {
        member: {str(first_day): prices.to_json() for first_day, prices in history.entries}
        for member, history in read_supplier_history(folder / "sonnfeld").items()
    }


def read_carbon(folder: Path) -> dict[str, object]:
    """Return the factors of the members' last day, and the carbon of Ada's consumption on it."""
    with read_ledger(folder / "sonnfeld/ledger") as view:
        day = get_carbon_day(view, MARKET, "2024-10-03")
        statement = read_corrected_carbon(view, "m1", "2024-10-03")
    return {
        "grid_mg_per_kwh": day.grid_mg_per_kwh,
        "highest_mg_per_kwh": day.highest_mg_per_kwh,
        "source": day.source,
        "missing_slots": day.missing_slots,
        "load_ug": statement.load_ug,
        "bought_ug": statement.bought_ug,
    }


def read_carbon_correction(folder: Path) -> dict[str, int]:
    """Return the carbon of Ada's consumption on 30 September, before and after its correction."""
    with read_ledger(folder / "sonnfeld/ledger") as view:
        allocated = view.get(carbon_key("m1", "2024-09-30"), CarbonStatement)
        corrected = read_corrected_carbon(view, "m1", "2024-09-30")
    assert corrected.load_ug > allocated.load_ug
    return {"allocated_ug": allocated.load_ug, "corrected_ug": corrected.load_ug}


def report_charge(folder: Path) -> None:
    """Report the state of charge of Ben's battery in two slots, as the web server would."""
    with read_ledger(folder / "sonnfeld/ledger") as view:
        for hour, percent in ((22, 61.5), (23, 48)):
            time_s = int(datetime(2024, 10, 2, hour, tzinfo=VIENNA).timestamp())
            report_battery(folder / "sonnfeld", view, "m2", percent, time_s)


def read_battery(folder: Path) -> dict[str, object]:
    """Return the size of the battery in Ben's instructions, and its states of charge."""
    battery = json.loads(run_office(folder, "instruct", "Ben Kern", "--json"))["given"]["battery"]
    reports = list_battery_reports(folder / "sonnfeld", "m2")
    return {
        "capacity_kwh": battery["capacity_kwh"],
        "power_kw": battery["power_kw"],
        "reports": [[report.at_s, report.charge_permille] for report in reports],
    }


def resume_trading(
    folder: Path, *options: str, after_import: Callable[[Path], None] = lambda _: None
) -> dict[str, list[object]]:
    """Trade the members' last day, and close October."""
    run_office(folder, "advance", "2024-10-04")
    run_office(folder, "import", "october.csv", *OWN_PLANT)
    after_import(folder)
    run_office(folder, "advance", "2024-11-03")
    run_office(folder, "close", "2024-10", *options)
    return read_october(folder)


def record_contracts(folder: Path) -> None:
    """Record an organiser's market in which Ben sells to Ada and Cleo.

    Ada pays through the organiser, and her price falls in October. Cleo's contract ends then.
    """

    def contract(command: str, *arguments: object) -> None:
        run_office(folder, f"contract {command}", *arguments)

    with at_time("2024-09-20 10:00"):
        create_community(folder, "--market", "contracts")
        admit_members(folder)
        offer = ("Ben Kern", "--first-day", "2024-09-24", "--notice-days", 7)
        contract("offer", *offer, "--share", 40, "--price", 12, "--through-organiser")
        contract("accept", "m2.1", "Ada Moser")
        contract("offer", *offer, "--share", 25, "--price", 15, "--buyer", "Cleo Größ")
        contract("accept", "m2.2", "Cleo Größ")
    with at_time("2024-10-04 10:00"):
        import_readings(folder, date(2024, 9, 24), 10)
        run_office(folder, "close", "2024-09")
        contract("price", "m2.1", "--price", 10.5, "--first-day", "2024-10-15")
        contract("end", "m2.2", "Cleo Größ", "--last-day", "2024-10-20")
        contract("offer", "Ben Kern", "--first-day", "2024-10-10", "--share", 10, "--price", 9)
        contract("offer", "Ben Kern", "--first-day", "2024-10-10", "--share", 5, "--price", 20)
        contract("withdraw", "m2.4")
    write_readings(folder / "october.csv", date(2024, 10, 4), 28)
    write_expected(folder, resume_contracts)


def resume_contracts(folder: Path, *options: str) -> dict[str, list[object]]:
    """Accept the open offer, and close October."""
    with at_time("2024-10-24 10:00"):
        run_office(folder, "contract accept", "m2.3", "Cleo Größ")
    with at_time("2024-11-04 10:00"):
        run_office(folder, "import", "october.csv", *OWN_PLANT)
        run_office(folder, "close", "2024-10", *options)
    return read_october(folder)
