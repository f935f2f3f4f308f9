"""Slots by the clock that people live by: what was at the same time of day, some days before.

Days on which clocks change have other numbers of slots, so counting slots back does not tell.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    IntArray = NDArray[np.int64]

SECONDS_PER_DAY = 86_400


@dataclass(frozen=True, slots=True)
class WallClock:
    """C slots in a row, of which the first begins a local day."""

    start_s: IntArray
    """Shape (C,): what the wall clock shows when each begins, as seconds since 1970. It goes back
    where the clock does."""
    length_s: IntArray
    """Shape (C,): how long each lasts."""

    @classmethod
    def even(cls, slots: int, length_s: int) -> WallClock:
        """Slots of one length under a clock that never changes."""
        import numpy as np

        starts = length_s * np.arange(slots, dtype=np.int64)
        return cls(starts, np.full(slots, length_s, dtype=np.int64))

    def extended(self, slots: int) -> WallClock:
        """Return the same with more slots after them, as long as the first."""
        import numpy as np

        more = WallClock.even(slots, int(self.length_s[0]))
        end_s = self.start_s[-1] + self.length_s[-1]
        return WallClock(
            np.concatenate([self.start_s, end_s + more.start_s]),
            np.concatenate([self.length_s, more.length_s]),
        )

    def at(self, clock_s: IntArray | int) -> IntArray:
        """Find the slots at some times of the clock.

        Of a time that comes twice it is the first; of a time that is skipped, the slot after it.
        """
        import numpy as np

        ends_s = np.maximum.accumulate(self.start_s + self.length_s)
        return np.searchsorted(ends_s, clock_s, side="right")

    def days_before(self, slots: IntArray, days: int) -> IntArray:
        """Find for each slot the one at the same time of day, some days before.

        That is the one in which the middle of the slot falls. Below 0 where it would lie before
        the first.
        """
        import numpy as np

        middle_s = self.start_s[slots] + self.length_s[slots] // 2 - days * SECONDS_PER_DAY
        first_day_s = self.start_s[0] // SECONDS_PER_DAY * SECONDS_PER_DAY
        return np.where(middle_s < first_day_s, -1, self.at(middle_s))

    def last_known(self, slots: IntArray, season_days: int, known: int) -> IntArray:
        """Find the latest slots before `known` at the same time, whole seasons before.

        Args:
            slots: whose time of day it is.
            season_days: length of a season, at least 1.
            known: slots from this one on are not looked at.
        Returns:
            the same shape; below 0 where it would lie before the first.
        """
        days = season_days
        found = self.days_before(slots, days)
        while (late := found >= known).any():
            days += season_days
            found[late] = self.days_before(slots[late], days)
        return found


def as_long_as(energy_wh: IntArray, from_s: IntArray, to_s: IntArray) -> IntArray:
    """Scale energies of slots to others of another length, at the same power; halves go up.

    Args:
        energy_wh: any shape.
        from_s: length of the slots, > 0; this and the next broadcast against the energies.
        to_s: length wanted.
    """
    if (from_s == to_s).all():
        return energy_wh
    scaled: IntArray = (2 * energy_wh * to_s + from_s) // (2 * from_s)
    return scaled
