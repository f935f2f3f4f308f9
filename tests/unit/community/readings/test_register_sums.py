"""Estimates add up to the energy that a cumulative register counted across the gap."""

from datetime import date, datetime, timedelta
from itertools import product
from random import Random

import pytest
from tests.support.community_folder import ADA, FIRST, SUN, SUNNY

from gridpact.community.actions.readings.imports.gap_filling import plan_gap_filling
from gridpact.community.actions.readings.imports.importer import import_of, keep_findings
from gridpact.community.ledger_days import energy_of, unsettled_days
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.readings.copies import erase_copies
from gridpact.community.readings.meter_files import read_member_readings
from gridpact.community.readings.register_sums import read_sums
from gridpact.community.readings.series import TAKEN
from gridpact.core.errors import InputError
from gridpact.energy.metering.types import ReadOptions
from gridpact.node.signer.keyfile import unlock

HOURS = 12 * 24
DAYS = [FIRST + timedelta(days=n) for n in range(12)]
FORM = {"unit": "kwh", "values": "total"}
AWAY = range(8 * 24 + 20, 10 * 24 + 12)
"""Hours from the evening of the ninth day to noon of the eleventh."""


def list_usual_wh():
    return {ADA: [900] * HOURS, SUN: [2000 * (hour % 24 in SUNNY) for hour in range(HOURS)]}


def write_registers(path, wh, gaps, rows=None, per_hour=1):
    """Write the registers of these energies, without the readings inside each point's gaps."""
    lines = [f"time,{','.join(wh)}"]
    for row in rows or range(HOURS * per_hour + 1):
        time = datetime.fromisoformat(f"{FIRST}T00:00+01:00") + timedelta(hours=row / per_hour)
        cells = [
            ""
            if any(gap.start < row < gap.stop for gap in gaps.get(point, ()))
            else f"{5000 + sum(wh[point][:row]) / 1000:.3f}"
            for point in wh
        ]
        lines.append(",".join([time.isoformat(), *cells]))
    path.write_text("\n".join(lines) + "\n")
    return path


def import_files(office, *files, estimates):
    plan = import_of(office, files, FORM, estimates=estimates)
    office.write(plan.tasks, unlock(office.folder / KEY))
    keep_findings(office, plan)
    return plan


def fill_gaps(office, last: date = DAYS[-1]):
    office.write(plan_gap_filling(office, FIRST, last).tasks, unlock(office.folder / KEY))


def read_wh(office, member):
    points = [energy_of(office, member, day).points[0] for day in DAYS]
    return [wh for point in points for wh in point.taken_wh or point.given_wh]


@pytest.mark.parametrize("hourly_wh", [0, 50, 3000])
@pytest.mark.parametrize("route", ["import", "two files", "afterwards", "in two steps"])
def test_estimates_match_the_register(office: Office, tmp_path, route, hourly_wh):
    wh = list_usual_wh()
    wh[ADA][AWAY.start : AWAY.stop] = [hourly_wh] * len(AWAY)
    parts = [range(9 * 24 + 1), range(9 * 24, HOURS + 1)] if route == "two files" else [None]
    files = [
        write_registers(tmp_path / f"part-{n}.csv", wh, {ADA: [AWAY]}, rows)
        for n, rows in enumerate(parts)
    ]
    import_files(office, *files, estimates=route in {"import", "two files"})
    if route == "in two steps":
        fill_gaps(office, DAYS[9])
    fill_gaps(office)
    assert read_wh(office, "m1") == wh[ADA]
    assert energy_of(office, "m1", DAYS[9]).points[0].estimated == list(range(24))


def test_a_plant_keeps_its_shape(office: Office, tmp_path):
    wh = list_usual_wh()
    wh[SUN][AWAY.start : AWAY.stop] = [wh[SUN][hour] // 4 for hour in AWAY]
    file = write_registers(tmp_path / "registers.csv", wh, {SUN: [AWAY]})
    import_files(office, file, estimates=True)
    assert read_wh(office, "m2") == wh[SUN]
    assert import_of(office, [file], FORM, estimates=True).tasks == []


def test_a_register_corrects_an_earlier_estimate(office: Office, tmp_path):
    wh = list_usual_wh()
    wh[ADA][AWAY.start : AWAY.stop] = [50] * len(AWAY)
    gaps = {ADA: [AWAY]}
    import_files(office, write_registers(tmp_path / "a.csv", wh, gaps, range(241)), estimates=True)
    assert energy_of(office, "m1", DAYS[9]).points[0].taken_wh == [900] * 24
    import_files(office, write_registers(tmp_path / "b.csv", wh, gaps), estimates=True)
    assert read_wh(office, "m1") == wh[ADA]


@pytest.mark.parametrize("route", ["import", "again", "afterwards"])
def test_a_gap_may_span_two_imports(office: Office, tmp_path, route):
    wh = list_usual_wh()
    wh[ADA][AWAY.start : AWAY.stop] = [50] * len(AWAY)
    first, second = (
        write_registers(tmp_path / f"part-{n}.csv", wh, {ADA: [AWAY]}, rows)
        for n, rows in enumerate([range(241), range(240, HOURS + 1)])
    )
    import_files(office, first, estimates=True)
    import_files(office, second, estimates=route == "import")
    if route == "again":
        import_files(office, second, estimates=True)
    if route == "afterwards":
        plan = plan_gap_filling(office, DAYS[10], DAYS[-1])
        office.write(plan.tasks, unlock(office.folder / KEY))
    assert read_wh(office, "m1") == wh[ADA]
    assert not unsettled_days(office)


def test_overlapping_files_give_no_sum(office: Office, tmp_path):
    for first, last in ((0, 96), (72, 168), (144, 240), (96, 120), (216, HOURS)):
        file = write_registers(tmp_path / "r.csv", list_usual_wh(), {}, range(first, last + 1))
        assert not import_files(office, file, estimates=True).register_sums


def write_overlapping_files(folder, gaps, rows):
    """Return uneven energies, a file that lacks hours 200 to 230, and one with these rows."""
    wh, rng = list_usual_wh(), Random(0)
    wh[ADA][190:270] = [rng.randint(0, 3000) for _ in range(80)]
    first = write_registers(folder / "a.csv", wh, {ADA: [range(200, 230)]})
    return wh, [first, write_registers(folder / "b.csv", wh, {ADA: gaps}, rows)]


@pytest.mark.parametrize("gaps", [[], [range(240, 260)], [range(200, 230)]], ids=str)
def test_overlapping_files_that_fill_or_share_a_gap_keep_the_total(office: Office, tmp_path, gaps):
    wh, files = write_overlapping_files(tmp_path, gaps, None)
    import_files(office, *files, estimates=True)
    stored = read_wh(office, "m1")
    assert sum(stored) == sum(wh[ADA])
    assert (stored == wh[ADA]) == (range(200, 230) not in gaps)


@pytest.mark.parametrize("form", [FORM, FORM | {"duplicates": "first"}], ids=["refuse", "first"])
@pytest.mark.parametrize(
    ("gaps", "rows"),
    [([], range(216, 289)), ([], range(210, 221)), ([range(215, 250)], None)],
    ids=["its end", "its middle", "with another gap"],
)
def test_file_that_fills_part_of_a_gap_stops_estimates(office: Office, tmp_path, gaps, rows, form):
    _, files = write_overlapping_files(tmp_path, gaps, rows)
    with pytest.raises(InputError):
        import_of(office, files, form, estimates=True)
    plan = import_of(office, files, form, estimates=False)
    assert plan.tasks
    assert plan.doubts
    assert not plan.register_sums


@pytest.mark.parametrize("first", [210, 216])
def test_later_file_that_fills_the_end_of_a_gap_keeps_the_total(office: Office, tmp_path, first):
    wh, files = write_overlapping_files(tmp_path, [], range(first, HOURS + 1))
    for file in files:
        import_files(office, file, estimates=True)
    assert sum(read_wh(office, "m1")) == sum(wh[ADA])


@pytest.mark.parametrize("estimates", list(product([False, True], repeat=2)), ids=str)
@pytest.mark.parametrize(
    "rows", [range(210, 221), range(150, 221), range(150, 206), range(150, 217)], ids=str
)
def test_later_file_that_ends_in_a_gap_keeps_the_total(office: Office, tmp_path, rows, estimates):
    wh, files = write_overlapping_files(tmp_path, [], rows)
    for file, flag in zip(files, estimates, strict=True):
        import_files(office, file, estimates=flag)
    if not estimates[-1]:
        fill_gaps(office)
    assert sum(read_wh(office, "m1")) == sum(wh[ADA])


def test_later_file_with_a_longer_gap_stops_estimates(office: Office, tmp_path):
    _, files = write_overlapping_files(tmp_path, [range(215, 250)], range(205, HOURS + 1))
    import_files(office, files[0], estimates=False)
    with pytest.raises(InputError):
        import_of(office, files[1:], FORM, estimates=True)
    assert import_of(office, files[1:], FORM, estimates=False).doubts


def test_a_new_meter_gives_no_sum(office: Office, tmp_path):
    wh = list_usual_wh()
    import_files(office, write_registers(tmp_path / "a.csv", wh, {}, range(217)), estimates=True)
    file = write_registers(tmp_path / "b.csv", wh, {}, range(240, HOURS + 1))
    file.write_text(file.read_text().replace(",5", ",1"))
    import_files(office, file, estimates=True)
    assert read_sums(office.folder) == {}
    assert read_wh(office, "m1") == wh[ADA]


def test_a_gap_may_end_inside_a_stored_hour(office: Office, tmp_path):
    import_files(
        office,
        write_registers(tmp_path / "hours.csv", {SUN: list_usual_wh()[SUN]}, {}),
        estimates=False,
    )
    gap = range(4 * AWAY.start + 1, 4 * AWAY.stop + 2)
    wh = [10 if index in gap else 250 for index in range(4 * HOURS)]
    file = write_registers(tmp_path / "quarters.csv", {ADA: wh}, {ADA: [gap]}, per_hour=4)
    import_files(office, file, estimates=True)
    stored = read_wh(office, "m1")
    assert (len(stored), sum(stored)) == (HOURS, sum(wh))


@pytest.mark.parametrize("seed", range(6))
def test_random_gaps_keep_every_total(office: Office, tmp_path, seed):
    rng = Random(seed)
    wh = {
        point: [rng.randint(0, usual) for usual in values]
        for point, values in list_usual_wh().items()
    }
    starts = {point: rng.sample(range(1, HOURS - 60), 3) for point in wh}
    gaps = {point: [range(n, n + rng.randint(2, 55)) for n in starts[point]] for point in wh}
    import_files(office, write_registers(tmp_path / "r.csv", wh, gaps), estimates=seed % 2 == 0)
    fill_gaps(office)
    assert [sum(read_wh(office, member)) for member in ("m1", "m2")] == list(map(sum, wh.values()))


def test_a_preview_matches_the_register(office: Office, tmp_path):
    wh = list_usual_wh()
    wh[ADA][AWAY.start : AWAY.stop] = [50] * len(AWAY)
    file = write_registers(tmp_path / "registers.csv", wh, {ADA: [AWAY]})
    members = [person.member for person in read_people(office.folder)]
    readings = read_member_readings([file], members, ReadOptions("Europe/Vienna", FORM)).readings
    assert readings.wh[TAKEN, readings.points.index(ADA)].tolist() == wh[ADA]


def test_erasure_removes_only_the_members_sums(office: Office, tmp_path):
    file = write_registers(tmp_path / "r.csv", list_usual_wh(), {ADA: [AWAY], SUN: [AWAY]})
    import_files(office, file, estimates=False)
    people = read_people(office.folder)
    erase_copies(office, people[0], people)
    assert not any(ADA in path.read_text() for path in office.folder.glob("differences/*"))
    assert {item.point for sums in read_sums(office.folder).values() for item in sums} == {SUN}
