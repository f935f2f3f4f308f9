"""Market time, computed as a start time plus elapsed real time multiplied by a speed."""

import asyncio
import time
from typing import Protocol

from gridpact.simulation.runner.clock import MarketClock


class LiveClock(MarketClock, Protocol):
    """A market clock that also reports the current time."""

    @property
    def now_s(self) -> int:
        """Current market time, in Unix seconds."""

    @property
    def speed(self) -> int:
        """Market seconds per real second; 0 if the clock does not follow real time."""


class RunningClock:
    """A clock that starts running when it is created.

    Args:
        start_s: market time at creation, in Unix seconds.
        speed: market seconds per real second; 60 runs one market hour per minute.
    """

    def __init__(self, start_s: int, speed: int = 1) -> None:
        self.speed = speed
        self._start_s, self._began = start_s, time.monotonic()

    @property
    def now_s(self) -> int:
        """Current market time, in Unix seconds."""
        return self._start_s + int((time.monotonic() - self._began) * self.speed)

    async def until(self, time_s: int) -> None:
        """Wait until the given market time; yield to other tasks even if it has passed."""
        due = self._began + (time_s - self._start_s) / self.speed
        await asyncio.sleep(max(0.0, due - time.monotonic()))
