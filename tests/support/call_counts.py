"""Counts of function calls, as a measure of work that does not depend on the machine's load."""

import sys
from collections import Counter
from contextlib import contextmanager


@contextmanager
def count_calls():
    """Yield a counter of this thread's calls of gridpact's functions, by name."""
    calls = Counter()

    def note(frame, event, _):
        if event == "call" and frame.f_globals.get("__name__", "").startswith("gridpact."):
            calls[frame.f_code.co_name] += 1

    before = sys.getprofile()
    sys.setprofile(note)
    try:
        yield calls
    finally:
        sys.setprofile(before)
