"""What the grid operator split is what a community bills, whatever meters say later."""

from collections.abc import Sequence
from datetime import date, datetime
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from tests.support.clock import move_clock
from tests.support.exchange_report import ALLOCATED, GIVEN, SURPLUS, TAKEN, write_report
from typer.testing import CliRunner, Result

from gridpact.apps.cli import app
from gridpact.community.actions.readings.imports.importer import require_past
from gridpact.community.folder_lock import lock_folder
from gridpact.community.office import LEDGER, Office
from gridpact.core.errors import InputError
from gridpact.core.model import Bill
from gridpact.ledger.days.types import CommunityDay, DayEnergy, day_key, energy_key
from gridpact.node import audit_ledger

ADA, SUN = ("AT" + "0" * 30 + str(n) for n in (1, 2))
DAY = date(2026, 11, 1)


def run(*args: object) -> Result:
    return CliRunner().invoke(app, ["community", *map(str, args)])


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Ada takes, Sun gives; it is December."""
    move_clock(date(2026, 12, 3))
    table = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\nSun GmbH;{SUN};Erzeugung\n"
    (tmp_path / "members.csv").write_text(table, encoding="utf-8")
    run("init", tmp_path / "c", "--name", "Sonnfeld", "--unsealed")
    assert run("members", tmp_path / "c", tmp_path / "members.csv").exit_code == 0
    return tmp_path / "c"


def report(folder: Path, allocated: float) -> Path:
    """Ada takes 3 kWh at noon, Sun gives 2."""

    def noon(kwh: float) -> Sequence[float]:
        return [0.0] * 12 + [kwh] + [0.0] * 11

    columns = {
        (ADA, "Ada", TAKEN): noon(3),
        (ADA, "Ada", ALLOCATED): noon(allocated),
        (SUN, "Sun", GIVEN): noon(2),
        (SUN, "Sun", SURPLUS): noon(2 - allocated),
    }
    first = datetime(2026, 11, 1)  # noqa: DTZ001 - a wall clock
    return write_report(folder.parent / f"{allocated}.xlsx", columns, first, minutes=60)


def test_the_operators_split_is_billed_and_differences_are_listed(folder: Path) -> None:
    """By key Ada would get 2 kWh; the operator says 1.5."""
    said = run("import", folder, report(folder, 1.5)).output
    assert "the dynamic sharing key would allocate 1 reading differently" in said
    listed = (folder / "differences" / "2026-11-01.csv").read_text("utf-8-sig")
    assert listed.splitlines()[1] == f"2026-11-01 12:00,{ADA},1500,2000"
    office = Office.open(folder)
    day = office.value(day_key("community", str(DAY)), CommunityDay)
    held = office.value(energy_key("m1", "community", str(DAY)), DayEnergy)
    assert day is not None
    assert day.stated
    assert held is not None
    assert (held.points[0].taken_wh[12], held.points[0].allocated_wh[12]) == (3000, 1500)
    bills = [office.value(f"bill/{name}/2026-11", Bill) for name in ("m1", "m2")]
    assert [(bill.bought_wh, bill.sold_wh) for bill in bills if bill] == [(1500, 0), (0, 1500)]
    assert audit_ledger(folder / LEDGER).ok


def test_meter_files_do_not_replace_the_operators_split(folder: Path) -> None:
    """Its next report does."""
    run("import", folder, report(folder, 1.5))
    path = folder.parent / "meters.csv"
    rows = [f"01.11.2026 {hour:02}:00;1,5;1,5" for hour in range(24)]
    path.write_text("\n".join([f"Zeit;{ADA};{SUN}", *rows]) + "\n", encoding="utf-8")
    assert "nothing new" in run("import", folder, path).output
    assert "1 settled" in run("import", folder, report(folder, 1.0)).output
    bill = Office.open(folder).value("bill/m1/2026-11", Bill)
    assert bill is not None
    assert bill.bought_wh == 1000


def test_a_file_of_a_year_to_come_is_refused(folder: Path) -> None:
    before = Office.open(folder).entries
    move_clock(date(2025, 12, 3))
    refused = run("import", folder, report(folder, 1.5))
    assert "readings of 2026-11-01, which is in the future" in str(refused.exception)
    assert Office.open(folder).entries == before


def test_a_bank_statement_in_the_folder_is_named_and_skipped(folder: Path) -> None:
    downloads = folder.parent / "downloads"
    downloads.mkdir()
    report(folder, 1.5).rename(downloads / "report.xlsx")
    (downloads / "camt.xml").write_text("<Document/>", encoding="utf-8")
    output = run("import", folder, downloads).output
    assert "camt.xml is skipped" in output
    assert "1 settled" in output


def test_two_commands_do_not_change_a_community_at_once(folder: Path) -> None:
    path = report(folder, 2.0)
    with lock_folder(folder), patch("gridpact.community.folder_lock.LOCK_WAIT_S", 0):
        refused = run("import", folder, path)
        assert (refused.exit_code, run("status", folder).exit_code) == (1, 0)
    assert "another command is changing this community" in str(refused.exception)
    assert run("import", folder, path).exit_code == 0


def test_the_operators_metering_points_are_compared_with_the_table(folder: Path) -> None:
    """Ben has yet to agree, Cyd is not in the report, and Sun is although it was refused."""
    ben, cyd, path = ADA[:-1] + "3", ADA[:-1] + "4", folder.parent / "members.csv"
    head = "Name;Zählpunkt;Richtung;Zählpunktstatus\n"
    rows = f"Ada Moser;{ADA};Verbrauch;aktiv\nSun GmbH;{SUN};Erzeugung;abgelehnt\n"
    waits = f"Ben Kern;{ben};Verbrauch;Zustimmung ausstehend\n"
    path.write_text(head + rows + waits + f"Cyd Maier;{cyd};Verbrauch;aktiv\n", encoding="utf-8")
    said = run("members", folder, path).output
    assert "joins: Ben Kern (awaiting consent)\njoins: Cyd Maier\n" in said
    assert f"changes: Sun GmbH; {SUN}: active before, refused now" in said
    told = [
        (
            f"! Sun GmbH, {SUN}: the grid operator reports energy on {DAY}, "
            "but the member table says refused"
        ),
        (
            f"! active metering points without energy in the grid operator's report of {DAY}: "
            f"Cyd Maier, {cyd}; "
        ),
    ]
    said = run("import", folder, report(folder, 1.5)).output
    assert all(text in said for text in told)
    rows = rows.replace(ADA, ADA[:-1] + "5") + waits + f"Cyd Maier;{cyd};Verbrauch;angefragt\n"
    path.write_text(head + rows, encoding="utf-8")
    said = run("members", folder, path).output
    assert f"! the grid operator has metering points that no member has: {ADA}" in said
    said = run("status", folder).output
    assert f"! awaiting consent: Ben Kern, {ben}" in said
    assert f"! requested: Cyd Maier, {cyd}" in said


def test_a_surplus_above_the_generation_is_rejected(folder):
    before = Office.open(folder).entries
    columns = {
        (ADA, "Ada", ALLOCATED): [0.0] * 24,
        (SUN, "Sun", GIVEN): [1.0] * 24,
        (SUN, "Sun", SURPLUS): [1.0] * 23 + [1.5],
    }
    result = run("import", folder, write_report(folder.parent / "r.xlsx", columns, minutes=60))
    assert "The surplus exceeds the generation at 2025-06-01 23:00" in str(result.exception)
    assert Office.open(folder).entries == before


def test_the_first_of_several_files_is_not_blamed_for_a_future_day(folder: Path) -> None:
    plan = SimpleNamespace(days=[date(2026, 11, 2)], gaps={})
    with pytest.raises(InputError, match=r"old\.csv, new\.csv: one of these files"):
        require_past(plan, date(2026, 11, 1), [folder / "old.csv", folder / "new.csv"])
