"""Benchmark of verifying a clearing certificate against solving the same window with PIQP.

The ratio is comparable between machines; absolute times are not.
"""

from collections.abc import Sequence
from time import perf_counter

from gridpact.core.codec import encode
from gridpact.core.errors import invariant
from gridpact.lab.microgrid_windows import (
    SolvedWindow,
    piqp_seconds,
    random_bids,
    solve_window,
)
from gridpact.markets.microgrid.exact import (
    GAP_PPB_DEFAULT,
    ClearingVerdict,
    verify,
)
from gridpact.markets.microgrid.solver import programme_of
from gridpact.markets.microgrid.solver.model import forbid_trade

SIZES = (4, 20, 100)
"""Numbers of microgrids."""
PERIODS = 24
REPEATS = 9
"""Number of alternating runs of verifier and solver; the best time of each counts.

Both run equally often, because more runs would give one a better minimum on a busy machine.
"""


def bench_verify(
    sizes: Sequence[int] = SIZES, periods: int = PERIODS
) -> dict[str, dict[str, float | int]]:
    """Time `verify`, from decoded bids and certificate to verdict, and PIQP's solve.

    A certificate holds the joint plan and every no-trade plan, and all are verified. PIQP's time
    for the no-trade plans is reported separately and excluded from the ratio.

    Args:
        sizes: numbers of microgrids.
        periods: number of periods in the window.

    Returns:
        For each size, `ours_s`, `baseline_s` (the joint problem only), `ratio` (speed-up), PIQP's
        `alone_s` and `certificate_bytes`.
    """
    figures: dict[str, dict[str, float | int]] = {}
    for size in sizes:
        terms, bids = random_bids(size, periods, seed=size)
        solution = solve_window(terms, bids)
        programme = programme_of(terms, bids)
        separate = forbid_trade(programme)
        seconds = [
            (_time_verification(solution), piqp_seconds(programme), piqp_seconds(separate))
            for _ in range(REPEATS)
        ]
        ours_s, baseline_s, alone_s = (min(column) for column in zip(*seconds, strict=True))
        figures[f"{size} x {periods}"] = {
            "ours_s": ours_s,
            "baseline_s": baseline_s,
            "ratio": baseline_s / ours_s,
            "alone_s": alone_s,
            "certificate_bytes": len(encode(solution.certificate)),
        }
    return figures


def _time_verification(solution: SolvedWindow) -> float:
    """Return the seconds that one verification takes."""
    weights = [1] * len(solution.bids)
    started = perf_counter()
    verdict = verify(solution.terms, solution.bids, weights, solution.certificate, GAP_PPB_DEFAULT)
    seconds = perf_counter() - started
    invariant(
        verdict is ClearingVerdict.ACCEPTED, f"a valid certificate was rejected with {verdict.name}"
    )
    return seconds
