"""A doubt about readings that decides money stops an import, and holds its file in the inbox."""

from datetime import timedelta
from itertools import accumulate
from math import pi, sin

import pytest
from tests.support.community_folder import ADA, BEN, FIRST, KEY, SUN, TABLE, join, new_office
from tests.support.folder_templates import copy_office
from tests.support.questions import AnsweringCommunity, apply_after_stop, read_state

from gridpact import Community
from gridpact.community.actions.readings.imports.inbox import process_inbox
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.database.answers import ASKED, Answer, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.ledger_days import energy_of
from gridpact.community.office import Office
from gridpact.community.readings.inbox import Reason
from gridpact.community.views.questions import list_plain_questions
from gridpact.core.errors import InputError
from gridpact.energy.metering.types import AmbiguousFormatError
from gridpact.node.signer.keyfile import unlock

PROSUMER = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\nAda Moser;{SUN};Erzeugung\n"
LOAD = [100 + 7 * (slot * 5 % 23) for slot in range(96)]
SOLAR = [max(0, 900 - 45 * abs(slot - 50)) for slot in range(96)]
GROSS = {ADA: LOAD, SUN: SOLAR}
NETTED = {"Ada Moser load (kWh)": LOAD, "Ada Moser PV (kWh)": SOLAR}


def write(folder, columns, days=range(1), *, has_unit=True):
    """Write the same quarter-hours for some days; `columns` has their Wh, and the file kWh."""
    names = [f"{name} kWh" if name in (ADA, BEN, SUN) and has_unit else name for name in columns]
    rows = [",".join(["time", *names])]
    for day in days:
        for slot, values in enumerate(zip(*columns.values(), strict=True)):
            time = f"{FIRST + timedelta(day)} {slot // 4:02}:{slot % 4 * 15:02}"
            rows.append(",".join([time, *(f"{wh / 1000:.3f}" for wh in values)]))
    folder.mkdir(exist_ok=True)
    path = folder / f"readings-{days[0]}.csv"
    path.write_text("\n".join(rows), "utf-8")
    return path


def list_held(folder):
    """Process the inbox, check that it stores nothing, and return why it holds its files."""
    office, before = Office.open(folder), read_state(folder)
    report = process_inbox(office, lambda: unlock(folder / KEY), 4e9)
    assert read_state(folder) == before
    return [held.reason for held in report.held]


@pytest.mark.parametrize("names", [("Ada Moser consumption", "Sun GmbH export"), (ADA, SUN)])
def test_a_column_that_may_be_power_needs_its_unit_once(tmp_path, names):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    columns = dict(zip(names, ([4 * wh for wh in LOAD], SOLAR), strict=True))
    path = write(folder / "inbox", columns, has_unit=False)
    assert list_held(folder) == [Reason.FORMAT]
    with pytest.raises(AmbiguousFormatError, match=r'settings=\{"unit": "kw"\}'):
        Community(folder).apply(ImportReadings([path]))
    Community(folder).apply(ImportReadings([path], settings={"unit": "kw"}))
    Community(folder).apply(ImportReadings([write(tmp_path, columns, [1], has_unit=False)]))
    assert energy_of(Office.open(folder), "m1", FIRST + timedelta(1)).points[0].taken_wh == LOAD


def test_a_shifted_clock_stops_the_import(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    Community(folder).apply(ImportReadings([write(tmp_path, GROSS, range(14))]))
    shifted = write(tmp_path, {ADA: LOAD, SUN: SOLAR[8:] + SOLAR[:8]}, range(14, 28))
    apply_after_stop(folder, ImportReadings([shifted]), "shifted_times")


def test_gross_values_are_answered_once_for_the_same_metering_points(tmp_path):
    folder = copy_office(new_office, tmp_path, PROSUMER).folder
    Community(folder).apply(ImportReadings([write(tmp_path, GROSS | {ADA: [0] * 96})]))
    path = write(folder / "inbox", GROSS, [1])
    assert list_held(folder) == [Reason.DOUBT]
    apply_after_stop(folder, ImportReadings([path]), "gross_values")
    assert list_plain_questions(Office.open(folder)) == []
    Community(folder).apply(ImportReadings([write(tmp_path, GROSS, [2])]), strict=True)
    join(Office.open(folder), f"{PROSUMER}Ada Moser;{BEN};Verbrauch\n")
    more = write(tmp_path, GROSS | {BEN: LOAD[::-1]}, [3])
    apply_after_stop(folder, ImportReadings([more]), "gross_values")


@pytest.mark.parametrize(("columns", "accept"), [(NETTED, []), (GROSS, ["gross_values"])])
def test_an_import_settles_a_stored_question_about_gross_values(tmp_path, columns, accept):
    office = copy_office(new_office, tmp_path, PROSUMER)
    with write_database(office.folder) as db:
        insert_answers(db, [Answer("full-feed-in:m1", "m1", f"{ADA} {SUN}", ASKED, "", FIRST)])
    assert [item.id for item in list_plain_questions(office)] == ["full-feed-in:m1"]
    AnsweringCommunity(office.folder).apply(
        ImportReadings([write(tmp_path, columns)]), accept=accept
    )
    assert list_plain_questions(Office.open(office.folder)) == []


def test_generation_that_would_be_billed_as_no_feed_in_is_a_question(tmp_path):
    folder = copy_office(new_office, tmp_path, PROSUMER).folder
    path = write(tmp_path, {"Ada Moser import (kWh)": LOAD, "Ada Moser PV (kWh)": SOLAR})
    settings = {"columns.Ada Moser PV (kWh)": "generation"}
    apply_after_stop(folder, ImportReadings([path], settings=settings), "energy_miscounted")


@pytest.mark.parametrize(
    ("columns", "codes"),
    [
        ({ADA: [4 * wh for wh in LOAD], SUN: SOLAR}, ["constant_factor"]),
        ({ADA: [10 * wh for wh in LOAD], SUN: SOLAR}, ["constant_factor", "unusual_amount"]),
        ({ADA: SOLAR, SUN: LOAD}, ["swapped_directions", "night_feed_in", "unusual_amount"]),
    ],
)
def test_a_slip_is_held_and_stops_a_script(tmp_path, columns, codes):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    Community(folder).apply(ImportReadings([write(tmp_path, GROSS, range(7))]), strict=True)
    path = write(folder / "inbox", columns, [7])
    assert list_held(folder) == [Reason.OUTLIER]
    apply_after_stop(folder, ImportReadings([path]), *codes)


def cut(path, first, end):
    """Write a file with some of another's quarter-hours."""
    header, *rows = path.read_text("utf-8").splitlines()
    part = path.with_stem(f"{path.stem}-from-{first}")
    part.write_text("\n".join([header, *rows[first:end]]), "utf-8")
    return part


@pytest.fixture
def week(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    Community(folder).apply(ImportReadings([write(tmp_path, GROSS, range(7))]), strict=True)
    return folder


@pytest.mark.parametrize("factor", [0.1, 10.1])
@pytest.mark.parametrize(("wrong", "true"), [((0, 48), (48, 96)), ((48, 96), (0, 48))])
def test_a_factor_in_half_a_day_stops_its_import_in_any_order(week, tmp_path, factor, wrong, true):
    scaled = {ADA: [round(factor * wh) for wh in LOAD]}
    faulty = cut(write(tmp_path, scaled, [7]), *wrong)
    sound = cut(write(tmp_path, {ADA: LOAD}, [7]), *true)
    for files in ([faulty], [faulty, sound]):
        before = read_state(week)
        with pytest.raises(InputError, match="In a part of the day, the consumption is"):
            Community(week).apply(ImportReadings(files))
        assert read_state(week) == before
    Community(week).apply(ImportReadings([sound]))
    with pytest.raises(InputError, match="In a part of the day, the consumption is"):
        Community(week).apply(ImportReadings([faulty]))


@pytest.mark.parametrize("factor", [4, 10, 10.1])
@pytest.mark.parametrize("wrong", [range(48), range(24, 72), range(37, 90)])
def test_a_factor_in_some_hours_of_a_complete_day_stops_its_import(week, tmp_path, factor, wrong):
    day = [round(factor * wh) if slot in wrong else wh for slot, wh in enumerate(LOAD)]
    apply_after_stop(week, ImportReadings([write(tmp_path, {ADA: day}, [7])]), "constant_factor")


def test_a_complete_day_on_which_a_car_charges_is_no_factor(week, tmp_path):
    path = write(tmp_path, {ADA: [*LOAD[:72], *(wh + 2750 for wh in LOAD[72:])]}, [7])
    Community(week).apply(ImportReadings([path]))
    assert energy_of(Office.open(week), "m1", FIRST + timedelta(7))


@pytest.mark.parametrize(
    ("factors", "is_swapped"),
    [((2.2, 1), True), ((1, 2.2), False), ((2.2, 2.2), False), ((1, 1), False)],
)
def test_two_meters_with_each_others_consumption_stop_their_import(tmp_path, factors, is_swapped):
    table = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\nBen Kern;{BEN};Verbrauch\n"
    folder = copy_office(new_office, tmp_path, table).folder

    def import_week(week, ada, ben):
        columns = {ADA: [ada * wh for wh in LOAD], BEN: [ben * wh for wh in LOAD[::-1]]}
        return ImportReadings([write(tmp_path, columns, range(7 * week, 7 * week + 7))])

    Community(folder).apply(import_week(0, 1, 2.2))
    if is_swapped:
        apply_after_stop(folder, import_week(1, *factors), "unusual_amount")
    else:
        Community(folder).apply(import_week(1, *factors))
    assert energy_of(Office.open(folder), "m1", FIRST + timedelta(13))


@pytest.mark.parametrize(
    ("ada_slots", "ben_slots", "is_asked"), [(8, 8, True), (7, 7, False), (56, 0, False)]
)
def test_zeros_that_replace_hours_of_several_meters_stop_their_import(
    tmp_path, ada_slots, ben_slots, is_asked
):
    table = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\nBen Kern;{BEN};Verbrauch\n"
    folder = copy_office(new_office, tmp_path, table).folder
    Community(folder).apply(ImportReadings([write(tmp_path, {ADA: LOAD, BEN: LOAD[::-1]})]))
    columns = {
        ADA: [0] * ada_slots + LOAD[ada_slots:],
        BEN: [0] * ben_slots + LOAD[::-1][ben_slots:],
    }
    action = ImportReadings([write(tmp_path, columns)])
    if is_asked:
        apply_after_stop(folder, action, "unusual_amount")
    else:
        Community(folder).apply(action)
    assert energy_of(Office.open(folder), "m1", FIRST).points[0].taken_wh == columns[ADA]


def test_a_corrected_clock_moves_zeros_without_a_question(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    columns = {ADA: [*LOAD[:40], *[0] * 20, *LOAD[60:]], SUN: SOLAR}
    Community(folder).apply(ImportReadings([write(tmp_path, columns)]))
    moved = {point: wh[-8:] + wh[:-8] for point, wh in columns.items()}
    Community(folder).apply(ImportReadings([write(tmp_path, moved)]))
    assert energy_of(Office.open(folder), "m1", FIRST).points[0].taken_wh == moved[ADA]


def test_an_accepted_part_of_a_day_is_not_asked_again(week, tmp_path):
    faulty = cut(write(tmp_path, {ADA: [4 * wh for wh in LOAD]}, [7]), 0, 48)
    apply_after_stop(week, ImportReadings([faulty]), "constant_factor")
    Community(week).apply(ImportReadings([faulty]))
    Community(week).apply(ImportReadings([cut(write(tmp_path, {ADA: LOAD}, [7]), 48, 96)]))


def test_an_evening_in_which_a_car_charges_is_no_factor(week, tmp_path):
    path = write(tmp_path, {ADA: [*LOAD[:72], *(wh + 2750 for wh in LOAD[72:])]}, [7])
    Community(week).apply(ImportReadings([cut(path, 72, 96)]))
    Community(week).apply(ImportReadings([cut(path, 0, 72)]))
    assert energy_of(Office.open(week), "m1", FIRST + timedelta(7))


@pytest.mark.parametrize(
    ("first", "wh"),
    [
        pytest.param(88, [10 * wh for wh in LOAD], id="last digits"),
        pytest.param(
            64, [LOAD[slot] * (slot // 4 - 13) * 2 + slot for slot in range(96)], id="uneven"
        ),
    ],
)
def test_a_factor_in_a_few_hours_shows_what_a_car_cannot(week, tmp_path, first, wh):
    path = cut(write(tmp_path, {ADA: [max(value, 0) for value in wh]}, [7]), first, 96)
    apply_after_stop(week, ImportReadings([path]), "constant_factor")


def test_a_few_high_hours_are_a_factor_if_most_meters_have_them(tmp_path):
    folder = copy_office(new_office, tmp_path, f"{TABLE}Ben Huber;{BEN};Verbrauch;\n").folder
    usual = {ADA: LOAD, BEN: LOAD[::-1]}
    Community(folder).apply(ImportReadings([write(tmp_path, usual | {SUN: SOLAR}, range(7))]))
    high = {point: [round(10.1 * value) for value in wh] for point, wh in usual.items()}
    one = cut(write(tmp_path, usual | {ADA: high[ADA]}, [7]), 0, 24)
    Community(folder).apply(ImportReadings([one]))
    both = cut(write(tmp_path, high, [8]), 0, 24)
    apply_after_stop(folder, ImportReadings([both]), "constant_factor")


MORNING = [round(900 * sin(pi * max(slot - 20, 0) / 60)) for slot in range(48)]


@pytest.mark.parametrize("others", [{}, {ADA: LOAD[:48]}])
def test_a_clear_morning_is_no_register(week, tmp_path, others):
    path = write(tmp_path, others | {SUN: MORNING}, [7])
    # The format of the first week has both columns. Any other could have a daily counter.
    if not others:
        with pytest.raises(AmbiguousFormatError):
            Community(week).apply(ImportReadings([path]))
    settings = {} if others else {"values": "interval"}
    Community(week).apply(ImportReadings([path], settings=settings))
    Community(week).apply(ImportReadings([cut(write(tmp_path, GROSS, [7]), 48, 96)]))
    assert (
        energy_of(Office.open(week), "m2", FIRST + timedelta(7)).points[0].given_wh[:48] == MORNING
    )


def test_a_mornings_counter_in_a_format_of_intervals_is_a_question(week, tmp_path):
    path = write(tmp_path, {ADA: LOAD[:48], SUN: list(accumulate(MORNING))}, [7])
    apply_after_stop(week, ImportReadings([path]), "constant_factor")


def write_hours(folder, day):
    path = folder / f"hours-{day}.csv"
    rows = (f"{FIRST + timedelta(day)} {h:02}:00,{sum(LOAD[4 * h : 4 * h + 4])}" for h in range(24))
    path.write_text("\n".join([f"start,{ADA} Wh", *rows]), "utf-8")
    return path


@pytest.mark.parametrize("order", ["hours first", "hours last", "together"])
def test_hours_after_quarter_hours_are_asked_once(week, tmp_path, order):
    for day in (7, 8):
        hours, quarters = write_hours(tmp_path, day), write(tmp_path, {SUN: SOLAR}, [day])
        if order == "hours last":
            Community(week).apply(ImportReadings([quarters]))
        action = ImportReadings([hours, quarters] if order == "together" else [hours])
        if day == 7:
            apply_after_stop(week, action, "longer_intervals")
        else:
            Community(week).apply(action)
        Community(week).apply(ImportReadings([quarters]))
        assert (
            len(energy_of(Office.open(week), "m2", FIRST + timedelta(day)).points[0].given_wh) == 24
        )


def test_two_files_without_a_direction_are_not_added_up_unasked(tmp_path):
    folder = copy_office(new_office, tmp_path, PROSUMER).folder
    turbine = [500 + slot % 5 for slot in range(96)]
    files = [
        write(tmp_path, {"kWh": wh}).rename(tmp_path / f"{name}.csv")
        for name, wh in (("Ada Moser", LOAD), ("Ada Moser-2", turbine))
    ]
    apply_after_stop(folder, ImportReadings(files), "energy_miscounted")


def test_a_thousandfold_meter_is_rejected_in_its_first_import(tmp_path):
    folder = copy_office(new_office, tmp_path, TABLE).folder
    path = write(tmp_path, {f"{ADA} (kWh)": [1000 * wh + 1 for wh in LOAD], f"{SUN} (kWh)": SOLAR})
    before = read_state(folder)
    with pytest.raises(InputError):
        Community(folder).apply(ImportReadings([path]))
    assert read_state(folder) == before
