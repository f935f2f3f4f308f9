"""Market time, which block headers carry, and the checks of the clock that it comes from."""

import time

from gridpact.ledger.app.application import Application
from gridpact.ledger.rules.genesis import Genesis

CLOCK_TOLERANCE_S = 15
"""Wall-clock seconds by which two clocks may differ, including the delay of a message."""
REMEDY = "synchronise the clocks with NTP"


def read_wall_s() -> float:
    """Return this computer's clock, in Unix seconds."""
    return time.time()


def compute_market_time_s(genesis: Genesis, wall_s: float, last_header_s: int = 0) -> int:
    """Return a ledger's market time in Unix seconds: the wall clock, or its rehearsal clock.

    Args:
        wall_s: this computer's clock, in Unix seconds.
        last_header_s: header time of the latest block. Market time never falls behind it.
    """
    rehearsal = genesis.rehearsal
    if rehearsal is None:
        return max(last_header_s, int(wall_s))
    elapsed_s = int(max(0, wall_s - rehearsal.wall_start_s) * rehearsal.speed)
    return max(last_header_s, rehearsal.start_s + elapsed_s)


def is_stepped(genesis: Genesis) -> bool:
    """Return whether the chain is a rehearsal whose clock advances only by explicit jumps."""
    return genesis.rehearsal is not None and genesis.rehearsal.speed == 0


def read_header_time_s(application: Application, wall_s: float | None = None) -> int:
    """Return the header time of a block built now, or at the wall-clock time `wall_s`."""
    wall_s = read_wall_s() if wall_s is None else wall_s
    if not application.is_timed:
        return int(wall_s)
    return compute_market_time_s(application.genesis, wall_s, application.time_s)


def compute_tolerance_s(application: Application) -> int:
    """Return `CLOCK_TOLERANCE_S` in market seconds; 0 in a stepped rehearsal."""
    rehearsal = application.genesis.rehearsal
    return CLOCK_TOLERANCE_S * (1 if rehearsal is None else rehearsal.speed)


def is_plausible(application: Application, time_s: int, *, starts_timing: bool = False) -> bool:
    """Return whether a proposal's header time agrees with this computer's clock.

    Args:
        starts_timing: whether the block may be the first whose header time is market time. It is
            checked too, because no later block can have an earlier time.
    """
    if not (application.is_timed or starts_timing):
        return True
    # The header times of an untimed ledger were never validated, so they are ignored.
    last_s = application.time_s if application.is_timed else 0
    clock_s = compute_market_time_s(application.genesis, read_wall_s())
    tolerance_s = compute_tolerance_s(application)
    # The tolerance is measured from the clock. If it were measured from the last header, a proposer
    # could move market time further ahead with every block.
    return clock_s - tolerance_s <= time_s <= max(clock_s + tolerance_s, last_s)


def describe_lag(application: Application) -> str:
    """Return a warning if the last block is ahead of this computer's clock, otherwise ""."""
    tolerance_s = compute_tolerance_s(application)
    lag_s = application.time_s - compute_market_time_s(application.genesis, read_wall_s())
    if not application.is_timed or not tolerance_s or lag_s <= tolerance_s:
        return ""
    return (
        f"the last block is {lag_s} s ahead of this computer's clock, so market time stands still "
        f"here until the clock catches up; if the clock is wrong, {REMEDY}"
    )


def describe_offset(offset_s: float) -> str:
    """Return a warning about a clock that is ahead of the other validators' (+) or behind (-)."""
    direction = "ahead of" if offset_s > 0 else "behind"
    return f"this computer's clock is {abs(offset_s):.0f} s {direction} the others'; {REMEDY}"
