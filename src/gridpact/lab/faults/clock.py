"""A validator with an adjustable wall clock: `python -m gridpact.lab.faults.clock FOLDER`.

The clock offset is stored in a file in the validator's folder and is read on every call of
`time.time`. Monotonic clocks, which timers use, are unaffected, just as when an operator sets the
time of a machine.
"""

import runpy
import sys
import time
from collections.abc import Callable
from pathlib import Path

CLOCK = "clock"
"""Name of the file that holds the offset in seconds."""


def set_clock(home: Path, ahead_s: int) -> None:
    """Set a validator's clock offset; a negative offset puts it behind the true time."""
    temporary = home / f"{CLOCK}.new"
    temporary.write_text(f"{ahead_s}\n", encoding="utf-8")
    temporary.rename(home / CLOCK)


def clock_of(home: Path, true: Callable[[], float]) -> Callable[[], float]:
    """Return a clock that adds the validator's stored offset to the true time."""

    def now() -> float:
        return true() + int((home / CLOCK).read_text(encoding="utf-8"))

    return now


if __name__ == "__main__":
    time.time = clock_of(Path(sys.argv[1]), time.time)
    runpy.run_module("gridpact.node", run_name="__main__")
