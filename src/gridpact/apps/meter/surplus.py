"""Tell whether a home has energy left over now, calmly enough to switch a boiler by it."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping

from gridpact.apps.meter.slots import Direction

WINDOW_MS = 120_000
"""Power is a mean over this time: clouds and kettles pass."""
_LEAST_MS = 30_000
_TAKEN_W = 100
"""More than this taken from the grid ends a surplus."""


class Surplus:
    """On when more than a number of watts is fed in, off when the home takes energy again.

    So a load of that power, switched on by it, does not switch itself off.
    """

    def __init__(self, least_w: float) -> None:
        self._least_w = least_w
        self._seen: deque[tuple[int, int, int]] = deque()
        self.now = False

    def take(self, at_ms: int, totals_wh: Mapping[Direction, float]) -> bool:
        """Take what was counted so far in each direction; return whether there is a surplus."""
        taken, given = (totals_wh.get(way, 0) for way in (Direction.IMPORT, Direction.EXPORT))
        if self._seen and not 0 <= at_ms - self._seen[-1][0] <= WINDOW_MS:
            self._seen.clear()  # a gap or a clock that was set tells nothing about now
            self.now = False
        self._seen.append((at_ms, int(taken * 1000), int(given * 1000)))
        while len(self._seen) > 2 and at_ms - self._seen[1][0] >= WINDOW_MS:
            self._seen.popleft()
        first_ms, first_taken, first_given = self._seen[0]
        span_ms = at_ms - first_ms
        if span_ms >= _LEAST_MS:
            taken_w = (taken * 1000 - first_taken) * 3600 / span_ms
            given_w = (given * 1000 - first_given) * 3600 / span_ms
            if self.now:
                self.now = taken_w <= _TAKEN_W
            else:
                self.now = given_w >= self._least_w and taken_w <= _TAKEN_W
        return self.now
