"""Meters with different intervals give the same bills, in whichever order they are imported."""

from datetime import timedelta

import pytest
from tests.support.community_folder import ADA, FIRST, SUN, bill, new_office, take

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.ledger_days import energy_of
from gridpact.community.members.directory import read_people
from gridpact.community.members.terms import point_id
from gridpact.community.office import KEY
from gridpact.community.readings.updates import plan_report
from gridpact.core.errors import InputError
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint
from gridpact.node.signer.keyfile import unlock


def write_file(folder, point, word, minutes, energy_kwh):
    """Write two days of a meter; `energy_kwh` maps the minute of the day to the reading."""
    rows = [
        f"{FIRST + timedelta(day)} {minute // 60:02}:{minute % 60:02};{energy_kwh(minute):.3f}"
        for day in (0, 1)
        for minute in range(0, 1440, minutes)
    ]
    path = folder / f"{word}-{minutes}.csv"
    path.write_text("\n".join([f"Beginn;{point} {word} (kWh)", *rows]) + "\n")
    return path


@pytest.fixture
def files(tmp_path):
    return {
        "hours": write_file(tmp_path, ADA, "Bezug", 60, lambda _: 1),
        "days": write_file(tmp_path, ADA, "Bezug", 1440, lambda _: 24),
        # The plant feeds in 2 kWh, all in the first quarter-hour after noon.
        "quarters": write_file(
            tmp_path, SUN, "Einspeisung", 15, lambda minute: 2 * (minute == 720)
        ),
    }


@pytest.mark.parametrize(
    "imports", [[["hours"], ["quarters"]], [["quarters"], ["hours"]], [["quarters", "hours"]]]
)
def test_quarter_hours_are_added_up_to_hours_and_the_import_says_so(tmp_path, files, imports):
    office = new_office(tmp_path)
    *earlier, last = ([files[name] for name in names] for names in imports)
    for paths in earlier:
        take(office, *paths)
    plan = import_of(office, last, {}, estimates=False)
    assert any("added up" in str(line) for line in (*plan.about_files, *plan.doubts))
    assert take(office, *last) == [FIRST, FIRST + timedelta(1)]
    ada, sun = (person.id for person in read_people(office.folder))
    assert bill(office, ada).total_nano == -2 * 120_000_000  # 1 kWh a day at 12 cents
    assert energy_of(office, sun, FIRST).points[0].given_wh == [0] * 12 + [2000] + [0] * 11
    assert import_of(office, [files["quarters"]], {}, estimates=False).tasks == []


@pytest.mark.parametrize("together", [False, True])
def test_daily_readings_beside_quarter_hours_are_rejected(tmp_path, files, together):
    office = new_office(tmp_path)
    take(office, files["quarters"])
    paths = [files["days"], files["quarters"]] if together else [files["days"]]
    with pytest.raises(InputError, match="in quarter-hours or hours"):
        import_of(office, paths, {}, estimates=False)


def test_a_day_that_was_stored_with_mixed_intervals_is_settled_by_the_next_import(tmp_path, files):
    office = new_office(tmp_path)
    take(office, files["quarters"])
    ada, _ = (person.id for person in read_people(office.folder))
    hours = MarkedEnergy(1, [MarkedPoint(point_id(ADA), [1000] * 24, [], [], [], [], [], [])])
    office.write([plan_report(ada, FIRST, hours)], unlock(office.folder / KEY))
    assert take(office, files["quarters"]) == [FIRST]
    assert bill(office, ada).total_nano == -120_000_000


def test_an_hour_takes_the_least_reliable_mark_of_its_quarters(tmp_path, files):
    office = new_office(tmp_path)
    _, sun = (person.id for person in read_people(office.folder))
    marked = MarkedPoint(point_id(SUN), [], [5] * 96, [], [], [0, 4], [1, 5, 8], [2])
    office.write([plan_report(sun, FIRST, MarkedEnergy(1, [marked]))], unlock(office.folder / KEY))
    take(office, files["hours"])
    (point,) = energy_of(office, sun, FIRST).points
    assert (point.provisional, point.estimated, point.substitute) == ([0], [1], [2])
