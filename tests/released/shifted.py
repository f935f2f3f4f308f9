"""A wall clock that shows another date: `python -m tests.released.shifted OFFSET ARGUMENTS`.

The module runs `gridpact ARGUMENTS` with a clock that is OFFSET seconds ahead. Communities on the
real clock can so be recorded and continued at fixed dates, whatever today's date is.
"""

import runpy
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from unittest.mock import patch


@contextmanager
def shift_clock(offset_s: float) -> Iterator[None]:
    with patch("time.time", lambda: time.time_ns() / 1e9 + offset_s):
        yield


if __name__ == "__main__":
    with shift_clock(float(sys.argv.pop(1))):
        runpy.run_module("gridpact", run_name="__main__")
