"""Track market time and detect clock jumps.

A Raspberry Pi has no real-time clock: after a power cut it resumes from the time of shutdown until
it reaches a time server.
"""

from __future__ import annotations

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
        self._market: tuple[int, int] | None = None
        self._last = wall_ms(), monotonic_ms()

    def synchronize(self, market: Market) -> None:
        """Synchronize with market time, which runs faster in demonstrations."""
        now_ms = int(market.now_s * MS_PER_S)
        differs = market.speed != 1 or abs(wall_ms() - now_ms) > JUMP_MS
        self._market = (now_ms, monotonic_ms()) if differs else None
        self.speed = market.speed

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
        return Timestamp(now_ms, last_ms + int((monotonic_now_ms - since_ms) * self.speed))
