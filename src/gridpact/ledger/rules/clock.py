"""Market time, which block headers carry and timetables refer to."""

from __future__ import annotations

from gridpact.ledger.rules.genesis import Genesis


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
    """Return whether market time stands still until the embedded engine is told to jump."""
    return genesis.rehearsal is not None and genesis.rehearsal.speed == 0
