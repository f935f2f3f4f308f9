"""Days that the grid operator never delivers are filled, so that a month can be closed."""

from datetime import date, timedelta

import pytest
from tests.support.community_folder import (
    ADA,
    BEN,
    DAYS,
    FIRST,
    TABLE,
    TODAY,
    bill,
    day_file,
    join,
    take,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.readings.imports.gap_filling import plan_gap_filling
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.ledger_days import energy_of
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.core.errors import InputError
from gridpact.node import audit_ledger
from gridpact.node.signer.keyfile import unlock

LOST = date(2026, 11, 14)
NOVEMBER = [FIRST + timedelta(days=n) for n in range(DAYS)]


def run(office: Office, *args: object) -> list[str]:
    """Import files by the command; return what it says about days."""
    command = ["community", "import", str(office.folder), *map(str, args)]
    done = CliRunner().invoke(app, command)
    assert done.exit_code == 0, done
    return [line for line in done.output.splitlines() if "2026-11" in line or "settled" in line]


def test_a_day_that_is_never_delivered_is_estimated(office: Office) -> None:
    """The first import names it; the same files with --estimate bring nothing else."""
    files = [day_file(office.folder.parent, day) for day in NOVEMBER if day != LOST]
    assert f"{LOST} waits for readings of all members" in run(office, *files)
    office = Office.open(office.folder)
    with pytest.raises(InputError, match="import with --estimate"):
        close(office, "2026-11", unlock(office.folder / KEY), TODAY)
    said = run(office, "--estimate", files[-1])
    assert said[-2:] == [
        f"{LOST} has estimated readings of all members",
        "0 days with new readings; 1 settled",
    ]
    office = Office.open(office.folder)
    energy = energy_of(office, "m1", LOST)
    assert energy is not None
    assert energy.points[0].taken_wh == [1000] * 24
    assert energy.points[0].estimated == list(range(24))
    assert bill(office, "m1").bought_wh == DAYS * 8_000
    assert import_of(office, files, {}, estimates=True).tasks == []
    assert len(close(office, "2026-11", unlock(office.folder / KEY), TODAY)) == 2
    assert audit_ledger(office.folder / LEDGER).ok


def test_readings_that_come_later_replace_an_estimate(office: Office) -> None:
    """Sun gave half a kWh an hour on the day, a quarter of what it gave a week before."""
    folder = office.folder.parent
    files = [day_file(folder, day) for day in NOVEMBER[:20] if day != LOST]
    office.write(import_of(office, files, {}, estimates=True).tasks, unlock(office.folder / KEY))
    assert bill(office, "m1").bought_wh == 20 * 8_000
    assert take(office, day_file(folder, LOST, sun=0.5)) == [LOST]
    energy = energy_of(office, "m1", LOST)
    assert energy is not None
    assert energy.points[0].estimated == []
    assert bill(office, "m1").bought_wh == 19 * 8_000 + 4_000


def test_a_member_that_a_file_lacks_is_estimated_as_far_as_it_is_known(office: Office) -> None:
    """Ben's meter is silent from the tenth on; the second file alone has no earlier readings."""
    join(office, TABLE + f"Ben Kern;{BEN};Verbrauch;03.11.2026\n")
    folder = office.folder.parent
    take(office, *(day_file(folder, day, ben=day.day > 2) for day in NOVEMBER[:9]))
    late = [day_file(folder, day) for day in NOVEMBER[9:12]]
    found = import_of(office, late, {}, estimates=False)
    assert found.waiting == {day: ["Ben Kern"] for day in NOVEMBER[9:12]}
    found = import_of(office, late, {}, estimates=True)
    assert (found.waiting, found.settled) == ({}, NOVEMBER[9:12])
    assert list(map(str, found.estimates)) == [
        "2026-11-10 to 2026-11-12 have estimated readings of Ben Kern"
    ]


def test_nobody_is_estimated_from_nothing(office: Office) -> None:
    join(office, TABLE + f"Ben Kern;{BEN};Verbrauch;\n")
    found = import_of(office, [day_file(office.folder.parent, FIRST)], {}, estimates=True)
    assert (found.waiting, found.estimated) == ({FIRST: ["Ben Kern"]}, {})


def test_a_gap_in_the_file_of_one_day_takes_the_week_before_from_the_ledger(
    office: Office,
) -> None:
    """Its hours would count as nothing otherwise."""
    folder = office.folder.parent
    take(office, *(day_file(folder, day) for day in NOVEMBER[:7]))
    path = day_file(folder, NOVEMBER[7])
    path.write_text(path.read_text("utf-8").replace("12:00;1,000", "12:00;"), "utf-8")
    found = import_of(office, [path], {}, estimates=True)
    taken = {
        point.point: point for task in found.tasks for point in getattr(task.payload, "points", ())
    }
    assert taken[ADA.lower()].taken_wh == [1000] * 24
    assert taken[ADA.lower()].estimated == [12]


def test_gaps_are_filled_only_on_the_chosen_days(office: Office) -> None:
    take(office, day_file(office.folder.parent, FIRST))
    plan = plan_gap_filling(office, NOVEMBER[2], NOVEMBER[2])
    office.write(plan.tasks, unlock(office.folder / KEY))
    assert plan.settled == [NOVEMBER[2]]
    assert [day for day in NOVEMBER if energy_of(office, "m1", day)] == [FIRST, NOVEMBER[2]]
