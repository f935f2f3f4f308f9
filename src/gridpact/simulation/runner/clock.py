"""When the steps of a trading day happen: batch runs wait for nothing, live markets for the time.

Whoever paces a day also sees each of its steps: everything before the moment that is waited for
has happened on the ledger.
"""

from __future__ import annotations

from typing import Protocol


class MarketClock(Protocol):
    """Lets a day go on when the market's time has come."""

    async def until(self, time_s: int) -> None:
        """Wait until this time of the market, in seconds UTC; return at once when it is past."""


class BatchClock:
    """Never waits: a day is over as soon as it can be."""

    async def until(self, time_s: int) -> None:
        """Return at once."""


BATCH = BatchClock()
