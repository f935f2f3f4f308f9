"""Track market time, detect clock jumps, and time requests.

A Raspberry Pi has no real-time clock: after a power cut it resumes from the time of shutdown until
it reaches a time server.
"""

import asyncio
import random
import time
from typing import NamedTuple

from gridpact.apps.client.server import Market
from gridpact.core.units import MS_PER_S

JUMP_MS = 30_000
"""Threshold for a clock jump; gradual corrections between two readings stay below it."""


def monotonic_ms() -> int:
    """Return monotonic milliseconds, including suspended time where the system supports it."""
    if hasattr(time, "CLOCK_BOOTTIME"):
        return time.clock_gettime_ns(time.CLOCK_BOOTTIME) // 10**6
    return time.monotonic_ns() // 10**6


def wall_ms() -> int:
    """Return the system's wall-clock time in Unix milliseconds."""
    return time.time_ns() // 10**6


class Timestamp(NamedTuple):
    """The time of a reading."""

    now_ms: int
    expected_ms: int
    """Time expected if no clock had been adjusted since the last reading."""

    @property
    def jumped(self) -> bool:
        """Whether the clock jumped since the last reading."""
        return abs(self.now_ms - self.expected_ms) > JUMP_MS


class Clock:
    """Source of reading timestamps: system time, or market time if the two differ."""

    def __init__(self) -> None:
        self.speed = 1.0
        self.has_jumped = False
        """Whether the clock has jumped since it was last compared with market time."""
        self._market: tuple[int, int] | None = None
        self._last = wall_ms(), monotonic_ms()

    def synchronize(self, market: Market) -> None:
        """Synchronize with market time, which runs faster in demonstrations."""
        now_ms = int(market.now_s * MS_PER_S)
        differs = market.speed != 1 or abs(wall_ms() - now_ms) > JUMP_MS
        self._market = (now_ms, monotonic_ms()) if differs else None
        self.speed = market.speed
        self.has_jumped = False

    def now_ms(self) -> int:
        """Return the present time."""
        if self._market is None:
            return wall_ms()
        then_ms, since_ms = self._market
        return then_ms + int((monotonic_ms() - since_ms) * self.speed)

    def is_future(self, at_ms: int) -> bool:
        """Return whether a time is further ahead than two correct clocks can differ."""
        return at_ms > self.now_ms() + JUMP_MS * max(1, self.speed)

    def read(self) -> Timestamp:
        """Return the timestamp for a reading that has just arrived."""
        last_ms, since_ms = self._last
        now_ms, monotonic_now_ms = self.now_ms(), monotonic_ms()
        self._last = now_ms, monotonic_now_ms
        timestamp = Timestamp(now_ms, last_ms + int((monotonic_now_ms - since_ms) * self.speed))
        self.has_jumped |= timestamp.jumped
        return timestamp


class RequestTimer:
    """Times a task's requests in market time, so that a rehearsal makes as many in each slot."""

    def __init__(self, market: Market) -> None:
        self.offset = random.random()
        """The task's position in a time span, from 0 to 1, so that devices do not ask at once."""
        self._speed = market.speed or 60  # A clock that stands still may be set at any moment.
        self.synchronize(market.now_s)

    def synchronize(self, now_s: float) -> None:
        """Continue from the market time in a response."""
        self._then_s = now_s
        self._since_ms = monotonic_ms()

    def now_s(self) -> float:
        """Return the market time in Unix seconds."""
        return self._then_s + (monotonic_ms() - self._since_ms) / MS_PER_S * self._speed

    async def sleep_until(self, at_s: float) -> None:
        """Sleep until a market time."""
        await asyncio.sleep(max(0, at_s - self.now_s()) / self._speed + 1 / MS_PER_S)


def find_next_s(now_s: float, period_s: float, fraction: float) -> float:
    """Return the first time after `now_s` at which this fraction of a period has passed."""
    return now_s + period_s - (now_s - fraction * period_s) % period_s
