"""The meter's store through crashes, clock jumps and silent registers."""

from __future__ import annotations

import pytest

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import MeterStore
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Quality
from gridpact.operations.agents.history import Direction

LIMITS = Limits(900, 100_000)
START_S = 1_699_999_200
DAY, NIGHT = Register(Direction.IMPORT, "day"), Register(Direction.IMPORT, "night")
EXPORT = Register(Direction.EXPORT, "sun")


@pytest.fixture
def store(tmp_path):
    store = MeterStore(tmp_path / "meter.sqlite", LIMITS)
    yield store
    store.close()


def record(store, at_s, **kwh):
    """Record readings by register name, `at_s` seconds after the start of the first slot."""
    names = {"day": DAY, "night": NIGHT, "sun": EXPORT}
    readings = {names[name]: round(value * 1e6) for name, value in kwh.items()}
    return store.take((START_S + at_s) * 1000, readings)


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
