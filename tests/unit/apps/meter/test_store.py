"""What a meter's file keeps, and what a crash, a clock or a new device does to it."""

from __future__ import annotations

import pytest

from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.slots import Direction, Register
from gridpact.apps.meter.store import Kept
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Quality

LIMITS = Limits(900, 100_000)
START_S = 1_699_999_200
TAKEN, NIGHT = Register(Direction.IMPORT, "day"), Register(Direction.IMPORT, "night")
GIVEN = Register(Direction.EXPORT, "sun")


@pytest.fixture
def kept(tmp_path):
    kept = Kept(tmp_path / "meter.sqlite", LIMITS)
    yield kept
    kept.close()


def take(kept, at_s, **kwh):
    """Take readings by name, so many seconds after the first slot's start."""
    names = {"day": TAKEN, "night": NIGHT, "sun": GIVEN}
    readings = {names[name]: round(value * 1e6) for name, value in kwh.items()}
    return kept.take((START_S + at_s) * 1000, readings)


def seen(kept):
    """(slot, import, export, measured) of all slots."""
    return [
        (
            (slot.energy.start_s - START_S) // 900,
            *slot.energy[1:3],
            slot.energy.quality is Quality.MEASURED,
        )
        for slot in kept.since(0)
    ]


def test_a_slot_needs_its_start_and_its_end(kept):
    assert take(kept, 100, day=10) == []
    assert take(kept, 890, day=10.1) == []
    assert take(kept, 900, day=10.2) == []
    (slot,) = take(kept, 1800, day=10.7)
    assert slot == (START_S + 900, 500, 0, Quality.MEASURED)


def test_registers_are_added_up_by_direction(kept):
    take(kept, 0, day=10, night=4, sun=1)
    take(kept, 900, day=10.25, night=4.05, sun=1.5)
    assert seen(kept) == [(0, 300, 500, True)]
    assert kept.totals() == {Direction.IMPORT: 14_300, Direction.EXPORT: 1_500}


def test_slots_add_up_to_the_register(kept):
    """A third of a Wh each: rounding single slots would lose it."""
    for number in range(31):
        take(kept, number * 900, day=number / 3000)
    assert sum(slot[1] for slot in seen(kept)) == 10


def test_what_is_kept_outlives_a_kill(tmp_path):
    """The file is copied while it is in use, as a crash would leave it."""
    first = Kept(tmp_path / "a.sqlite", LIMITS)
    take(first, 0, day=10)
    take(first, 900, day=10.5)
    take(first, 930, day=10.51)  # too early to be written
    for end in ("", "-wal"):
        (tmp_path / f"b.sqlite{end}").write_bytes((tmp_path / f"a.sqlite{end}").read_bytes())
    first.close()
    second = Kept(tmp_path / "b.sqlite", LIMITS)
    take(second, 1800, day=11.25)
    assert [row[:3] for row in seen(second)] == [(0, 500, 0), (1, 750, 0)]
    second.close()


def test_a_silent_register_is_waited_for_one_slot_and_corrected(kept):
    """Home Assistant publishes a register only when it moves: at night none that feeds in."""
    take(kept, 0, day=10, sun=5)
    take(kept, 900, day=10.1)
    assert seen(kept) == []
    take(kept, 1800, day=10.2)
    assert seen(kept) == [(0, 100, 0, False), (1, 100, 0, False)]
    kept.answered([(kept.waiting(9)[0], "sent")])
    take(kept, 2700, day=10.3, sun=5.3)
    rows = kept.since(0)
    assert [(slot.energy.export_wh, slot.version, slot.outcome) for slot in rows] == [
        (100, 2, None),
        (100, 2, None),
        (100, 1, None),
    ]


def test_an_answer_to_an_earlier_version_counts_for_that_one_only(kept):
    take(kept, 0, day=10, sun=5)
    take(kept, 900, day=10.1)
    take(kept, 1800, day=10.2)
    early, _ = kept.waiting(9)
    take(kept, 2700, day=10.3, sun=5.3)
    kept.answered([(early, "sent")])
    assert len(kept.waiting(9)) == 3


def test_a_clock_that_was_behind(kept):
    """Without a battery: after a power cut it is 0:15:10, and two hours later in truth."""
    take(kept, 0, day=10)
    take(kept, 900, day=10.1)
    take(kept, 910, day=12.1)
    kept.clock_moved((START_S + 920) * 1000, (START_S + 8100) * 1000)
    take(kept, 8100, day=12.1)
    assert seen(kept) == [(0, 100, 0, True), *((n, 250, 0, False) for n in range(1, 9))]
    assert "the clock moved 7180 s ahead" in kept.remarks(0)[0][1]


def test_a_clock_that_was_ahead(kept):
    """Slots of the future go, and their energy comes back to those that are."""
    take(kept, 0, day=10)
    take(kept, 900, day=10.1)
    take(kept, 9000, day=10.2)
    assert len(seen(kept)) == 10
    kept.clock_moved((START_S + 9000) * 1000, (START_S + 1000) * 1000)
    take(kept, 1800, day=10.3)
    assert seen(kept) == [(0, 100, 0, True), (1, 200, 0, True)]


def test_another_file_is_refused(tmp_path):
    path = tmp_path / "meter.toml"
    path.write_text("time_zone = 'Europe/Vienna'\n" * 99)
    with pytest.raises(StoreError, match="file is not a database"):
        Kept(path, LIMITS)
    later = Kept(tmp_path / "later.sqlite", LIMITS)
    later._database.execute("PRAGMA user_version = 2")
    later.close()
    with pytest.raises(InputError, match="has format 2"):
        Kept(tmp_path / "later.sqlite", LIMITS)
