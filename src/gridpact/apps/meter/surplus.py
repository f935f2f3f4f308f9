"""Detect a household's current surplus, with enough smoothing to switch a boiler."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping

from gridpact.apps.meter.slots import Direction

WINDOW_MS = 120_000
"""Power is averaged over this window to smooth out passing clouds and short loads."""
_LEAST_MS = 30_000
_TAKEN_W = 100
"""Grid import above this power ends a surplus."""


class Surplus:
    """Surplus signal with hysteresis: on above an export threshold, off when import resumes.

    A load of the threshold power that this signal switches on therefore does not switch itself off.
    """

    def __init__(self, least_w: float) -> None:
        self._least_w = least_w
        self._seen: deque[tuple[int, int, int]] = deque()
        self.now = False

    def take(self, at_ms: int, totals_wh: Mapping[Direction, float]) -> bool:
        """Record the cumulative energy per direction and return whether there is a surplus."""
        taken, given = (totals_wh.get(way, 0) for way in (Direction.IMPORT, Direction.EXPORT))
        if self._seen and not 0 <= at_ms - self._seen[-1][0] <= WINDOW_MS:
            self._seen.clear()  # samples before a gap or a clock jump are stale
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
