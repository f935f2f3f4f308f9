"""Market time: a start plus real time times a speed."""

from __future__ import annotations

import asyncio
import time
from typing import Protocol

from gridpact.simulation.runner.clock import MarketClock


class LiveClock(MarketClock, Protocol):
    """A clock that also tells the time."""

    @property
    def now_s(self) -> int:
        """The market's time, seconds UTC."""

    @property
    def speed(self) -> int:
        """Seconds that pass in the market in a real second; 0 when it follows no real time."""


class RunningClock:
    """Runs from the moment it is made.

    Args:
        start_s: the market's time then, seconds UTC.
        speed: seconds that pass in the market in a real second; 60 for an hour in a minute.
    """

    def __init__(self, start_s: int, speed: int = 1) -> None:
        self.speed = speed
        self._start_s, self._began = start_s, time.monotonic()

    @property
    def now_s(self) -> int:
        """The market's time, seconds UTC."""
        return self._start_s + int((time.monotonic() - self._began) * self.speed)

    async def until(self, time_s: int) -> None:
        """Wait until this time of the market; let others work even if it is past."""
        due = self._began + (time_s - self._start_s) / self.speed
        await asyncio.sleep(max(0.0, due - time.monotonic()))
