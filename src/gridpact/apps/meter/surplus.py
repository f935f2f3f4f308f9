"""Detect a household's current surplus, with enough smoothing to switch a boiler."""

from collections import deque
from collections.abc import Mapping
from typing import NamedTuple

from gridpact.core.units import MS_PER_S, SECONDS_PER_HOUR
from gridpact.operations.agents.history import Direction

WINDOW_MS = 120_000
"""Power is averaged over this window, and a meter that is silent for longer has no surplus."""
FROZEN_MS = 300_000
"""A surplus ends if no register moves for this long: gateways repeat a silent meter's values."""
_MIN_SPAN_MS = 30_000
_MAX_IMPORT_W = 100
"""Grid import above this power ends a surplus."""


class _Totals(NamedTuple):
    at_ms: int
    import_wh: float
    export_wh: float


class Surplus:
    """Surplus signal with hysteresis: on above an export threshold, off when import resumes.

    A load of the threshold power that this signal switches on therefore does not switch itself off.
    """

    def __init__(self, threshold_w: float) -> None:
        self._threshold_w = threshold_w
        self._samples: deque[_Totals] = deque()
        self._last_change_ms = 0
        self._is_on = False

    def is_on(self, now_ms: int) -> bool:
        """Return whether recent readings show a surplus."""
        return self._is_on and self._is_current(now_ms)

    def record(self, at_ms: int, totals_wh: Mapping[Direction, float]) -> None:
        """Record the cumulative energy per direction."""
        last = _Totals(
            at_ms, totals_wh.get(Direction.IMPORT, 0), totals_wh.get(Direction.EXPORT, 0)
        )
        samples = self._samples
        if not self._is_current(at_ms):
            samples.clear()
            self._is_on = False
        if not samples or samples[-1][1:] != last[1:]:
            self._last_change_ms = at_ms
        samples.append(last)
        while len(samples) > 2 and at_ms - samples[1].at_ms >= WINDOW_MS:
            samples.popleft()
        first = samples[0]
        if at_ms - first.at_ms < _MIN_SPAN_MS:
            return
        hours = (at_ms - first.at_ms) / MS_PER_S / SECONDS_PER_HOUR
        self._is_on = (
            (self._is_on or (last.export_wh - first.export_wh) / hours >= self._threshold_w)
            and (last.import_wh - first.import_wh) / hours <= _MAX_IMPORT_W
            and at_ms - self._last_change_ms < FROZEN_MS
        )

    def _is_current(self, now_ms: int) -> bool:
        """Return whether neither a gap nor a clock jump has followed the latest sample."""
        return bool(self._samples) and 0 <= now_ms - self._samples[-1].at_ms <= WINDOW_MS
