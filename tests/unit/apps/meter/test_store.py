"""The meter's store through crashes, clock jumps and silent registers."""

import shutil
import sqlite3
from contextlib import closing
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pytest

from gridpact.apps.meter.health import describe_status
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import TOO_LATE, MeterStore
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Quality
from gridpact.operations.agents.history import Direction

LIMITS = Limits(900, 100_000)
START_S = 1_699_999_200
DAY, NIGHT = Register(Direction.IMPORT, "day"), Register(Direction.IMPORT, "night")
EXPORT = Register(Direction.EXPORT, "sun")
OTHER = Register(Direction.IMPORT, "day, as another source names it")


@pytest.fixture
def store(tmp_path):
    store = MeterStore(tmp_path / "meter.sqlite", LIMITS)
    yield store
    store.close()


def record(store, at_s, **kwh):
    """Record readings by register name, `at_s` seconds after the start of the first slot."""
    names = {"day": DAY, "night": NIGHT, "sun": EXPORT, "other": OTHER}
    readings = {names[name]: round(value * 1e6) for name, value in kwh.items()}
    return store.take(round((START_S + at_s) * 1000), readings)


def list_slots(store):
    """Return (index, import, export, is measured) of all slots."""
    return [
        (
            (slot.energy.start_s - START_S) // 900,
            *slot.energy[1:3],
            slot.energy.quality is Quality.MEASURED,
        )
        for slot in store.since(0)
    ]


def test_slot_needs_both_boundaries(store):
    assert record(store, 100, day=10) == []
    assert record(store, 890, day=10.1) == []
    assert record(store, 900, day=10.2) == []
    (slot,) = record(store, 1800, day=10.7)
    assert slot == (START_S + 900, 500, 0, Quality.MEASURED)


def test_registers_are_added_up_by_direction(store):
    record(store, 0, day=10, night=4, sun=1)
    record(store, 900, day=10.25, night=4.05, sun=1.5)
    assert list_slots(store) == [(0, 300, 500, True)]
    assert store.totals() == {Direction.IMPORT: 14_300, Direction.EXPORT: 1_500}


def test_slots_add_up_to_the_register(store):
    """A third of a Wh each: rounding single slots would lose it."""
    for number in range(31):
        record(store, number * 900, day=number / 3000)
    assert sum(slot[1] for slot in list_slots(store)) == 10


def test_stored_readings_survive_a_crash(tmp_path):
    """The file is copied while it is in use, as a crash would leave it."""
    first = MeterStore(tmp_path / "a.sqlite", LIMITS)
    record(first, 0, day=10)
    record(first, 900, day=10.5)
    record(first, 930, day=10.51)  # too early to be written
    for end in ("", "-wal"):
        (tmp_path / f"b.sqlite{end}").write_bytes((tmp_path / f"a.sqlite{end}").read_bytes())
    first.close()
    second = MeterStore(tmp_path / "b.sqlite", LIMITS)
    record(second, 1800, day=11.25)
    assert [row[:3] for row in list_slots(second)] == [(0, 500, 0), (1, 750, 0)]
    second.close()


def test_slot_with_a_silent_register_is_estimated_then_corrected(store):
    """Home Assistant publishes a register only when it changes, so no export at night."""
    record(store, 0, day=10, sun=5)
    record(store, 900, day=10.1)
    assert list_slots(store) == []
    record(store, 1800, day=10.2)
    assert list_slots(store) == [(0, 100, 0, False), (1, 100, 0, False)]
    store.answered([(store.waiting(9)[0], "sent")])
    record(store, 2700, day=10.3, sun=5.3)
    rows = store.since(0)
    assert [(slot.energy.export_wh, slot.version, slot.outcome) for slot in rows] == [
        (100, 2, None),
        (100, 2, None),
        (100, 1, None),
    ]


def test_acknowledging_an_old_version_leaves_the_correction_pending(store):
    record(store, 0, day=10, sun=5)
    record(store, 900, day=10.1)
    record(store, 1800, day=10.2)
    early, _ = store.waiting(9)
    record(store, 2700, day=10.3, sun=5.3)
    store.answered([(early, "sent")])
    assert len(store.waiting(9)) == 3


def test_forward_clock_jump_redistributes_energy(store):
    """After a power cut, a clock without a battery shows 0:15:10, two hours behind."""
    record(store, 0, day=10)
    record(store, 900, day=10.1)
    record(store, 910, day=12.1)
    store.clock_moved((START_S + 920) * 1000, (START_S + 8100) * 1000)
    record(store, 8100, day=12.1)
    assert list_slots(store) == [(0, 100, 0, True), *((n, 250, 0, False) for n in range(1, 9))]
    assert "the clock jumped 7180 s ahead" in store.remarks(0)[0][1]


def test_backward_clock_jump_deletes_future_slots(store):
    """Slots in the future are deleted, and their energy moves to the current slot."""
    record(store, 0, day=10)
    record(store, 900, day=10.1)
    record(store, 9000, day=10.2)
    assert len(list_slots(store)) == 10
    store.clock_moved((START_S + 9000) * 1000, (START_S + 1000) * 1000)
    record(store, 1800, day=10.3)
    assert list_slots(store) == [(0, 100, 0, True), (1, 200, 0, True)]


def feed(store, start_s, end_s, read, period_s=20):
    """Record the registers that `read` returns for each time."""
    for at_s in range(start_s, end_s, period_s):
        record(store, at_s, **read(at_s))


def draw_900_w(at_s):
    """Return the registers of a home that draws 225 Wh in each slot."""
    return {"day": 8000.001 + at_s / 4000, "sun": 700}


@pytest.mark.parametrize("end_s", [1100, 3700], ids=["within the power limit", "above it"])
def test_frozen_slots_are_estimated_and_sent_again(store, end_s):
    feed(store, 0, end_s, lambda at_s: draw_900_w(min(at_s, 700)))
    assert list_slots(store)[0] == (0, 175, 0, True)
    store.answered((slot, "sent") for slot in store.waiting(9))
    feed(store, end_s, 5420, draw_900_w)
    assert list_slots(store) == [(n, 225, 0, n * 900 > end_s) for n in range(6)]
    assert store.waiting(1)[0][1:] == (2, None)
    assert count_warnings(store) == 1


@pytest.mark.parametrize(("load_kw", "is_measured"), [(0.9, True), (11, True), (22, False)])
@pytest.mark.parametrize("period_s", [20, 60])
def test_standstill_is_measured_unless_it_ends_in_a_jump(store, period_s, load_kw, is_measured):
    """A battery covers three hours, and then a load starts. The register shows tens of Wh."""

    def read(at_s):
        return {"day": round(8000 + max(0, at_s - 10_800) * load_kw / 3600, 2)}

    feed(store, 0, 14_401, read, period_s)
    assert {slot[3] for slot in list_slots(store)[:12]} == {is_measured}
    assert {slot[3] for slot in list_slots(store)[13:]} == {True}
    assert sum_import_wh(store) == 1000 * load_kw
    assert len(store.remarks(0)) == (not is_measured)


@pytest.mark.parametrize("day", ["2026-03-29", "2026-10-25"])
def test_days_on_which_the_clocks_change_are_measured(tmp_path, day):
    midnight = datetime.fromisoformat(day).replace(tzinfo=ZoneInfo("Europe/Vienna"))
    start_s, end_s = (int((midnight + timedelta(n)).timestamp()) - START_S for n in (0, 1))
    for first_s, last_s in ((start_s, start_s + 7200), (start_s + 7260, end_s)):
        with closing(MeterStore(tmp_path / "meter.sqlite", LIMITS)) as store:
            feed(store, first_s, last_s + 1, draw_900_w, 60)
            store.flush()
            slots = list_slots(store)
    assert [slot[1:] for slot in slots] == [(225, 0, True)] * (92 if "-03-" in day else 100)


def count_warnings(store):
    rows = describe_status(store, UTC, is_running=True, has_market=False)
    return [label for label, _ in rows].count("Warning")


def sum_import_wh(store):
    return sum(slot[1] for slot in list_slots(store))


def test_register_with_whole_kwh_is_estimated_with_a_warning_until_it_has_decimals(store):
    feed(store, 0, 8101, lambda at_s: {"day": 8000 + at_s // 4000, "sun": 700})
    assert list_estimated(store) == list(range(9))
    assert all(220 <= slot[1] <= 230 for slot in list_slots(store)[:8])
    assert count_warnings(store) == 1
    feed(store, 8120, 8200, draw_900_w)
    assert not store.get_resolution_warning()


@pytest.mark.parametrize("step_kwh", [0.04, 2.5, 40])
def test_steps_behind_a_factor_are_counted(store, step_kwh):
    """The register takes a step every 40 minutes."""
    feed(store, 0, 18_001, lambda at_s: {"day": step_kwh * (201 + at_s // 2400)})
    assert sum_import_wh(store) == 7 * 1000 * step_kwh
    assert bool(store.get_resolution_warning()) == (step_kwh >= 1)
    assert {slot[3] for slot in list_slots(store)[4:16]} == {step_kwh < 1}


@pytest.mark.parametrize(("period_s", "is_measured"), [(60, True), (120, False)])
def test_device_that_reports_once_a_minute_with_jitter_is_measured(store, period_s, is_measured):
    for number, at_s in enumerate(range(0, 9001, period_s)):
        record(store, at_s + 1 + number % 2 * 3, **draw_900_w(at_s))
    assert {slot[3] for slot in list_slots(store)} == {is_measured}


@pytest.mark.parametrize("fall_kwh", [0.1, 1, 60, 8000.25])
def test_fall_loses_only_its_break_and_is_estimated_for_a_day(store, fall_kwh):
    """The register passes its old value later, which must not look like a return to it."""
    feed(store, 0, 1021, draw_900_w, 60)
    feed(store, 1140, 90_001, lag_behind({1140: -fall_kwh}), 60)
    assert sum_import_wh(store) == 100 * 225 - 3 * 15
    assert list_estimated(store) == list(range(1, 98))


def list_doubts(store):
    rows = describe_status(store, UTC, is_running=True, has_market=False)
    return [text for label, text in rows if label == "In doubt"]


def test_status_states_the_time_in_doubt_until_it_ends(tmp_path):
    path = tmp_path / "meter.sqlite"
    read = lag_behind({1200: -3})
    with closing(MeterStore(path, LIMITS)) as store:
        feed(store, 0, 1141, read, 60)
        assert list_doubts(store) == []
        feed(store, 1200, 1201, read, 60)
        assert store.list_doubts()[0][:2] == ((START_S + 1140) * 1000, None)
        feed(store, 1260, 2000, read, 60)
    with closing(MeterStore(path, LIMITS)) as store:  # without a flush
        (text,) = list_doubts(store)
        assert "2023-11-14 22:17" in text
        assert "2023-11-15 22:21" in text
        assert not store.get_fault()
        feed(store, 2040, 1260 + 86_401, read, 60)
        assert list_doubts(store) == []


def test_counter_that_is_reset_every_night_gets_advice(store):
    feed(store, 0, 2 * 86_400, lambda at_s: {"day": (at_s + 80_000) % 86_400 / 4000}, 60)
    assert list_estimated(store) == list(range(6, 191))
    assert len(list_doubts(store)) == 1
    assert "`import`" in store.get_fault()


@pytest.mark.parametrize(("period_s", "load_kw"), [(60, 4), (300, 2), (300, 11)])
def test_counter_that_is_reset_every_night_is_counted_from_the_second_night(
    store, period_s, load_kw
):
    """The load runs for two hours a day, so the counter never gets 25 kWh behind."""

    def read(at_s):
        day_s = at_s % 86_400
        return {"day": (0.1 * day_s + load_kw * min(max(day_s - 36_000, 0), 7200)) / 3600}

    feed(store, 80_100, 4 * 86_400 + 1801, read, period_s)
    break_wh = 3 * 100 * period_s / 3600
    true_wh = 2400 + 2000 * load_kw
    for day in (2, 3):
        counted_wh = sum(slot[1] for slot in list_slots(store) if slot[0] // 96 == day)
        assert true_wh - break_wh - 1 <= counted_wh <= true_wh


@pytest.mark.parametrize("shift_s", [-10 * 86_400, 7200])
def test_doubt_lasts_a_day_across_a_jump_of_the_clock(store, shift_s):
    read = lag_behind({1200: -3})
    feed(store, 0, 2000, read, 60)
    store.clock_moved((START_S + 2000) * 1000, (START_S + 2000 + shift_s) * 1000)
    feed(store, 2040 + shift_s, 2200 + shift_s, lambda at_s: read(at_s - shift_s), 60)
    assert store.list_doubts()[0].until_ms == (START_S + 1260 + 86_400 + shift_s) * 1000


def test_doubt_outlasts_a_change_of_source(tmp_path):
    path = tmp_path / "meter.sqlite"
    read = lag_behind({1200: -3, 5000: 3})
    for fingerprint, start_s, end_s in (("a", 0, 2000), ("b", 2040, 7201)):
        with closing(MeterStore(path, LIMITS, fingerprint=fingerprint)) as store:
            feed(store, start_s, end_s, read, 60)
            store.flush()
            assert [slot[0] for slot in list_slots(store) if slot[3]] == [0]
            assert sum_import_wh(store) <= 8 * 225


@pytest.mark.parametrize("at_s", [1800, 1830])
def test_fall_after_a_plausible_high_value_withdraws_the_slots_around_it(store, at_s):
    feed(store, at_s % 60 - 60, 3700, lag_behind({at_s: 0.8, at_s + 1: -0.8}), 60)
    assert list_estimated(store) == [1, 2, 3]


def test_fall_before_a_new_source_first_counts_is_in_doubt(tmp_path):
    path = tmp_path / "meter.sqlite"
    read_as(path, "day", 0, 1000)
    with closing(MeterStore(path, LIMITS)) as store:
        record(store, 1020, other=8000.3)
        feed(store, 1040, 7201, lambda at_s: {"other": lag_behind({0: -3, 5000: 3})(at_s)["day"]})
        assert [slot[0] for slot in list_slots(store) if slot[3]] == [0]
        assert sum_import_wh(store) <= 8 * 225


def test_one_high_value_is_ignored(store):
    feed(store, 0, 3601, lag_behind({2100: 1, 2110: -1}), 10)
    assert list_slots(store) == [(n, 225, 0, True) for n in range(4)]


def test_saved_value_before_the_true_one_is_not_counted_twice(store):
    feed(store, 0, 1000, draw_900_w)
    feed(store, 1000, 2000, lambda _: draw_900_w(-2000))
    feed(store, 2000, 3601, draw_900_w)
    assert list_slots(store) == [(n, 225, 0, n in {0, 3}) for n in range(4)]


def lag_behind(changes_kwh):
    """Return the registers of a home that draws 900 W, which fall or step up at certain times."""

    def read(at_s):
        shift_kwh = sum(kwh for start_s, kwh in changes_kwh.items() if at_s >= start_s)
        return {"day": draw_900_w(at_s)["day"] + shift_kwh, "sun": 700}

    return read


def list_estimated(store):
    return [slot[0] for slot in list_slots(store) if not slot[3]]


@pytest.mark.parametrize("period_s", [10, 60])
@pytest.mark.parametrize(
    "changes_kwh",
    [
        {1200: -3, 3000: 3},
        {1200: -3, 3000: 2, 4800: 1},
        {1200: -3, 3000: 1, 3120: 2},
        {1200: -3, 3000: 1, 3060: 1, 3120: 1},
        {1200: -0.7, 3000: 0.4, 4800: 0.3},
        {1200: -0.5, 3000: -0.8, 4800: 0.8, 6600: 0.5},
        {1200: -0.5, 3000: -0.8, 4800: 0.5, 6600: 0.8},
        {1200: -0.5, 3000: -0.8, 4800: 1.3},
        {1200: -0.5, 3000: 0.5, 4800: -0.8, 6600: 0.8},
    ],
    ids=str,
)
def test_falls_that_are_undone_in_any_parts_are_neither_counted_nor_measured(
    store, changes_kwh, period_s
):
    feed(store, 0, 9001, lag_behind(changes_kwh), period_s)
    # A break loses two intervals, and the first 50 Wh of a step's part are counted.
    steps = sum(kwh > 0 for kwh in changes_kwh.values())
    assert -len(changes_kwh) * period_s / 2 <= sum_import_wh(store) - 10 * 225 <= 50 * steps
    assert list_estimated(store) == list(range(1, 10))
    assert len(store.remarks(0)) == len(changes_kwh)


def restart_at(lags_kwh, first_kwh):
    """Return registers that lag by some kWh from certain times on, or restart from zero (None)."""

    def read(at_s):
        start_s = max((start_s for start_s in lags_kwh if start_s <= at_s), default=0)
        lag_kwh = lags_kwh.get(start_s, 0)
        if lag_kwh is None:
            return {"day": (at_s - start_s) / 4000, "sun": 700}
        return {"day": first_kwh + at_s / 4000 - lag_kwh, "sun": 700}

    return read


@pytest.mark.parametrize("silent_s", [0, 600])
@pytest.mark.parametrize("first_kwh", [5, 40, 1000])
@pytest.mark.parametrize(
    "lags_kwh",
    [
        {1200: 2, 3000: None, 7000: 0},
        {1200: 2, 3000: None, 4800: 2, 7000: 0},
        {1200: 2, 3000: None, 4800: 1, 7000: 0},
        {1200: None, 4800: 0.3, 7000: 0},
        {1200: None, 4800: 0.7, 7000: 0},
        {1200: None, 4800: 2, 7000: 0},
        {1200: None, 3000: None, 7000: 0},
        {1200: None, 3000: None, 4800: 0.7, 7000: 0},
        {1200: None, 3000: 0.7, 4800: None, 7000: 0},
        {1200: None, 4800: 0.7, 5400: 2, 7000: 0},
    ],
    ids=str,
)
def test_restarts_from_zero_and_their_returns_count_nothing_twice(
    store, lags_kwh, first_kwh, silent_s
):
    read = restart_at(lags_kwh, first_kwh)
    feed(store, 0, 7000 - silent_s, read)
    feed(store, 7000, 9001, read)
    # A return loses its outage, like each restart.
    outages_wh = (silent_s + 40 * len(lags_kwh)) // 4
    assert 10 * 225 - outages_wh <= sum_import_wh(store) <= 10 * 225 + 50
    assert list_estimated(store) == list(range(1, 10))


def test_load_in_a_silence_is_not_set_against_the_old_meter(store):
    read = restart_at({1200: None}, 1000)
    feed(store, 0, 2801, read)
    feed(store, 3400, 9001, lambda at_s: read(at_s) | {"day": read(at_s)["day"] + 2})
    assert 10 * 225 - 10 <= sum_import_wh(store) - 2000 <= 10 * 225


@pytest.mark.parametrize("silent_s", [400, 1500, 7200])
@pytest.mark.parametrize("fall_kwh", [1, 3])
def test_step_back_up_during_silence_is_not_counted(store, fall_kwh, silent_s):
    read = lag_behind({1200: -fall_kwh, 2900: fall_kwh})
    feed(store, 0, 2801, read)
    feed(store, 2800 + silent_s, 10_801, read)
    assert sum_import_wh(store) == 12 * 225
    assert 3 in list_estimated(store)


@pytest.mark.parametrize(("fall_kwh", "period_s"), [(0.5, 60), (1, 60), (3, 60)])
def test_step_back_up_more_than_a_day_later_is_not_counted(store, fall_kwh, period_s):
    feed(store, 0, 90_001, lag_behind({1200: -fall_kwh, 88_500: fall_kwh}), period_s)
    assert abs(sum_import_wh(store) - 100 * 225) <= 50
    assert 98 in list_estimated(store)
    assert any(at_s >= START_S + 88_500 for at_s, _ in store.remarks(0))


def test_exchange_is_not_reported_for_a_register_that_did_not_change(store):
    feed(store, 0, 1000, draw_900_w)
    feed(store, 1000, 2000, lambda at_s: {"day": at_s / 4000, "sun": 700})
    assert [text.partition(":")[0] for _, text in store.remarks(0)] == ["day"]


def read_as(path, name, start_s, end_s, frozen_until_s=0):
    """Run the reader with a source that has this name for the import register."""
    with closing(MeterStore(path, LIMITS)) as store:
        for at_s in range(start_s, end_s + 1, 20):
            record(store, at_s, **{name: draw_900_w(at_s * (at_s >= frozen_until_s))["day"]})
        store.flush()
        return list_slots(store), store.totals()[Direction.IMPORT]


@pytest.mark.parametrize("is_released", [False, True])
def test_change_of_source_and_back_counts_nothing_twice(tmp_path, is_released):
    path = tmp_path / "meter.sqlite"
    read_as(path, "day", 0, 1000)
    first_run = shutil.copy(path, tmp_path / "first_run.sqlite")
    read_as(path, "other", 1020, 4000)
    if is_released:  # Version 0.6 left the first register as it was.
        with closing(sqlite3.connect(path)) as database, database:
            database.execute("ATTACH ? AS first_run", (str(first_run),))
            database.execute("REPLACE INTO registers SELECT * FROM first_run.registers")
            database.execute("REPLACE INTO counting SELECT * FROM first_run.counting")
    slots, total_wh = read_as(path, "day", 4020, 6300)
    assert slots == [(n, 225, 0, True) for n in (0, 2, 3, 5, 6)]
    assert total_wh == 8_000_001 + 7 * 225 - 4 * 5


def test_catch_up_of_a_frozen_source_repeats_no_energy_of_the_other(tmp_path):
    path = tmp_path / "meter.sqlite"
    read_as(path, "day", 0, 1000, frozen_until_s=5000)
    read_as(path, "other", 1020, 4000)
    slots, _ = read_as(path, "day", 4020, 6300, frozen_until_s=5000)
    assert slots == [
        (0, 0, 0, False),
        (2, 225, 0, True),
        (3, 225, 0, True),
        (6, 225, 0, True),
    ]


def test_zeros_are_silence_and_a_fault_until_the_meter_returns(store):
    feed(store, 0, 1000, draw_900_w)
    feed(store, 1000, 7200, lambda _: {"day": 0, "sun": 0})
    assert store.get_fault()
    assert (len(list_slots(store)), store.last_s()) == (1, START_S + 980)
    feed(store, 7200, 8101, draw_900_w)
    assert list_slots(store) == [(n, 225, 0, n in {0, 8}) for n in range(9)]
    assert not store.get_fault()


def test_zeros_before_the_first_true_reading_are_no_base(store):
    feed(store, 0, 40, lambda _: {"day": 0, "sun": 0})
    feed(store, 36_000, 36_901, lambda at_s: draw_900_w(at_s) | {"day": 300 + at_s / 4000})
    assert store.totals() == {Direction.IMPORT: 225 - 5, Direction.EXPORT: 0}


def test_new_meter_is_no_return_to_the_zeros_before_the_first_reading(store):
    feed(store, 0, 900, lambda _: {"day": 0})
    feed(store, 900, 1801, lambda at_s: {"day": 8000 + at_s / 4000})
    feed(store, 9000, 9901, lambda at_s: {"day": 30 + at_s / 4000})
    assert sum_import_wh(store) == 2 * (225 - 5)


def test_standstill_of_a_day_is_estimated(store):
    feed(store, 0, 86_401, lambda _: draw_900_w(0), 1800)
    assert {slot[3] for slot in list_slots(store)} == {True}
    assert not store.get_fault()
    feed(store, 88_200, 91_801, lambda _: draw_900_w(0), 1800)
    assert list_slots(store) == [(n, 0, 0, False) for n in range(102)]
    assert store.get_fault()


def test_store_of_an_earlier_version_continues_during_a_freeze(tmp_path):
    path = tmp_path / "meter.sqlite"
    with closing(MeterStore(path, LIMITS)) as store:
        feed(store, 0, 9000, lambda at_s: draw_900_w(min(at_s, 1000)))
        store._database.execute("DROP TABLE counting")
    with closing(MeterStore(path, LIMITS)) as store:
        feed(store, 9000, 9040, draw_900_w)
        slots = list_slots(store)
    assert sum(slot[1] for slot in slots) == 2250
    assert [slot[3] for slot in slots] == [False] * 10


def test_foreign_file_and_newer_format_are_rejected(tmp_path):
    path = tmp_path / "meter.toml"
    path.write_text("time_zone = 'Europe/Vienna'\n" * 99)
    with pytest.raises(StoreError, match="file is not a database"):
        MeterStore(path, LIMITS)
    later = MeterStore(tmp_path / "later.sqlite", LIMITS)
    later._database.execute("PRAGMA user_version = 2")
    later.close()
    with pytest.raises(InputError, match="has format 2"):
        MeterStore(tmp_path / "later.sqlite", LIMITS)


@pytest.mark.parametrize(("outcome", "warnings"), [("sent", 0), (TOO_LATE, 1)])
def test_status_warns_of_readings_that_came_too_late(store, outcome, warnings):
    feed(store, 0, 2000, draw_900_w)
    store.answered((slot, outcome) for slot in store.waiting(9))
    rows = describe_status(store, UTC, is_running=True, has_market=True)
    assert [label for label, _ in rows].count("Warning") == warnings
