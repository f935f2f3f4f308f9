"""Clocks that pace a trading day: batch runs never wait, and live markets wait for market time.

A clock can also observe the day's progress: when `until` is called, every earlier step has been
committed to the ledger.
"""

from typing import Protocol


class MarketClock(Protocol):
    """Paces a trading day by market time."""

    async def until(self, time_s: int) -> None:
        """Wait until the given market time in Unix seconds; return at once if it has passed."""


class BatchClock:
    """A clock that never waits, so a day runs as fast as possible."""

    async def until(self, time_s: int) -> None:
        """Return at once."""


BATCH = BatchClock()
