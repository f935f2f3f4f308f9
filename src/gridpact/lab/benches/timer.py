"""Time a computation by repeating it."""

from collections.abc import Callable
from time import perf_counter, process_time

REPEAT_S = 0.5
"""Total time for which a computation is repeated; slower computations run once."""
RUNS = 5


def best_of[Result](run: Callable[[], Result]) -> tuple[float, Result]:
    """Return the minimum wall-clock time of several runs in seconds, and the last result."""
    best_s = spent_s = 0.0
    while True:
        started = perf_counter()
        result = run()
        seconds = perf_counter() - started
        best_s = min(best_s or seconds, seconds)
        spent_s += seconds
        if spent_s >= REPEAT_S:
            return best_s, result


def processor_ms[Result](run: Callable[[], Result]) -> tuple[float, Result]:
    """Return the minimum CPU time of `RUNS` runs in milliseconds, and the result."""
    result, times = run(), []
    for _ in range(RUNS):
        started = process_time()
        run()
        times.append(process_time() - started)
    return 1000 * min(times), result
