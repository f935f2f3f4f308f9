"""The tests' wall clock, which starts at `START` in every run and ticks from there.

A Python process that a test starts inherits the clock through `child_startup/sitecustomize.py`,
and does not follow later moves. That needs `PYTHONPATH`, so extend the variable instead of
replacing it. Monotonic clocks, OpenSSL and other programs are unaffected. Files keep the system's
times, so a module that computes a file's age belongs in `_FILE_AGE_READERS`.

`move_clock`, `clock_at` and `freeze_clock` give a test another time. After `use_system_clock`, its
data must be relative to the present.
"""

import os
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from datetime import UTC, date, datetime
from functools import cache
from pathlib import Path
from tempfile import TemporaryFile
from typing import NamedTuple

import time_machine

START = datetime(2027, 1, 1, 9, tzinfo=UTC)
"""A morning, so that no run reaches midnight in Europe."""
SETTING = "GRIDPACT_TEST_CLOCK"
CHILD_STARTUP = str(Path(__file__).with_name("child_startup"))
_FILE_AGE_READERS = {
    "gridpact.community.actions.backups.before_update",
    "gridpact.community.ledger.cache",
    "gridpact.community.readings.inbox",
    "gridpact.node.office_copy.status",
}
"""Modules that compare a file's time with the clock. Others store it to recognise the file."""
_DAYTIME_S = 12 * 3600
"""A move to a date ends within this span after the hour of `START`, even without `start_clock`."""


class _Offsets(NamedTuple):
    """Seconds by which a clock is ahead of the system's."""

    run_s: int
    """The clock of the run, as if no test had moved it."""
    current_s: float


def _measure_file_lag_s() -> int:
    """Return how far the kernel's file times lag behind the system's clock under `faketime`."""
    if "FAKETIME" not in os.environ:
        return 0
    with TemporaryFile() as file:
        return round(time.time() - os.fstat(file.fileno()).st_mtime)


_file_lag_s = _measure_file_lag_s()
_offsets = _Offsets(0, 0)
_freeze = ExitStack()
_system_stat = Path.stat


def start_clock() -> None:
    """Start the clock at `START`, unless this process has inherited it."""
    if SETTING in os.environ:
        inherit_clock()
    else:
        offset_s = int(START.timestamp()) - int(time.time())
        _set_offsets(_Offsets(offset_s, offset_s))
    paths = os.environ.get("PYTHONPATH", "").split(os.pathsep)
    if CHILD_STARTUP not in paths:
        os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [CHILD_STARTUP, *paths]))


def inherit_clock() -> None:
    """Adopt the clock that the environment describes, or else the system's."""
    run_s, current_s = os.environ.get(SETTING, "0 0").split()
    _set_offsets(_Offsets(int(run_s), float(current_s)))


def move_clock(when: date | datetime | float) -> None:
    """Let the clock run from a day, an aware time or a Unix time, until the test ends."""
    if isinstance(when, datetime):
        offset_s = when.timestamp() - read_system_time().timestamp()
    elif isinstance(when, date):
        # The time of day runs on, so a test is never earlier than its fixture of the same day.
        elapsed_s = read_system_time().timestamp() + _offsets.run_s - START.timestamp()
        wrapped_s = elapsed_s - elapsed_s % _DAYTIME_S
        offset_s = _offsets.run_s + (when - START.date()).total_seconds() - wrapped_s
    else:
        offset_s = when - read_system_time().timestamp()
    _set_offsets(_offsets._replace(current_s=offset_s))


def freeze_clock(time_s: float) -> None:
    """Stop this process's clock at a Unix time, until the next move or the end of the test."""
    move_clock(time_s)
    _freeze.enter_context(time_machine.travel(time_s, tick=False))


def use_system_clock() -> None:
    """Agree with an outside program, such as CometBFT, until the test ends."""
    _set_offsets(_Offsets(0, 0))


@contextmanager
def restore_clock() -> Iterator[None]:
    """Undo the moves within a block."""
    before = _offsets
    try:
        yield
    finally:
        _set_offsets(before)


@contextmanager
def clock_at(when: date | datetime | float) -> Iterator[None]:
    """Move the clock for a block, as a fixture must if several tests share it."""
    with restore_clock():
        move_clock(when)
        yield


def read_system_time() -> datetime:
    """Return the time by which OpenSSL and outside programs go."""
    _start_travel()
    return time_machine.escape_hatch.datetime.datetime.now(UTC)


class ClockDate:
    """An attribute that holds the clock's date, and moves the clock when it is assigned."""

    def __get__(self, instance: object, owner: type) -> date:
        return datetime.now(UTC).date()

    def __set__(self, instance: object, day: date) -> None:
        move_clock(day)


@cache
def _start_travel() -> time_machine.Traveller:
    Path.stat = _read_status
    traveller = time_machine.travel(time.time()).start()
    time.time()  # The first reading starts the ticking.
    # Make up for the time that this has taken, or a child would lag behind its parent.
    traveller.shift(-time.time() + time_machine.escape_hatch.time.time())
    return traveller


def _set_offsets(offsets: _Offsets) -> None:
    global _offsets  # noqa: PLW0603 - a process has one clock
    _freeze.close()
    # Unlike `move_to`, a shift is safe while other threads read the clock.
    _start_travel().shift(offsets.current_s - _offsets.current_s)
    _offsets = offsets
    os.environ[SETTING] = f"{offsets.run_s} {offsets.current_s}"


def _read_status(path: Path, **options: bool) -> os.stat_result:
    """Replace `Path.stat`, so that `_FILE_AGE_READERS` find a file as old as it really is."""
    status = _system_stat(path, **options)
    if sys._getframe(1).f_globals.get("__name__") not in _FILE_AGE_READERS:
        return status
    _, (values, fields) = status.__reduce__()
    offset_s = _offsets.current_s + _file_lag_s
    for name in ("st_mtime", "st_ctime"):
        fields[name] += offset_s
        fields[f"{name}_ns"] += round(offset_s * 10**9)
    return os.stat_result(values, fields)
