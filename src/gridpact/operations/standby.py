"""Election-free choice between operators that run the same duties."""

from __future__ import annotations

import zlib

STANDBY_S = 2.0
"""Minimum real time for which work must stay undone before a standby takes over."""


class Standby:
    """Whether an operator acts at once, or first gives another one time to act.

    Every operator starts active, and stands by after it has lost a race. This only saves rejected
    duplicates: the phase number alone ensures that each phase is moved once.
    """

    def __init__(self, party: str, delay_s: float = STANDBY_S) -> None:
        # The delay differs by party, so that two standbys do not take over together.
        self._delay_s = delay_s * (1 + zlib.crc32(party.encode()) % 100 / 100)
        self._is_active = True
        self._waiting: tuple[int, float] | None = None
        """The phase number at which work was first seen, and the monotonic time of that."""

    def stand_by(self) -> None:
        """Note that another operator was faster."""
        self._is_active, self._waiting = False, None

    def remaining_s(self, has_work: bool, phase: int, now: float) -> float:
        """Return how long to leave the work to another operator; 0 to do it now."""
        if self._is_active or not has_work:
            self._waiting = None
            return 0
        if self._waiting is None or self._waiting[0] != phase:
            self._waiting = (phase, now)
        remaining_s = max(0, self._waiting[1] + self._delay_s - now)
        self._is_active = remaining_s == 0
        return remaining_s
