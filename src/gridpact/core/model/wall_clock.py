"""Slots in local wall-clock time, used to find the same time of day on earlier days.

Days on which the clocks change have a different number of slots, so a fixed index offset would be
wrong.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.core.units import SECONDS_PER_DAY

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    IntArray = NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class WallClock:
    """Local times of C consecutive slots, the first of which starts a local day."""

    start_s: IntArray
    """Shape (C,): local start times, as seconds since 1970. They jump back when the clocks do."""
    length_s: IntArray
    """Shape (C,): duration of each slot."""

    @classmethod
    def even(cls, slots: int, length_s: int) -> WallClock:
        """Return slots of equal length without clock changes."""
        import numpy as np

        starts = length_s * np.arange(slots, dtype=np.int64)
        return cls(starts, np.full(slots, length_s, dtype=np.int64))

    def extended(self, slots: int) -> WallClock:
        """Return a copy with `slots` more slots appended, each as long as the first."""
        import numpy as np

        more = WallClock.even(slots, int(self.length_s[0]))
        end_s = self.start_s[-1] + self.length_s[-1]
        return WallClock(
            np.concatenate([self.start_s, end_s + more.start_s]),
            np.concatenate([self.length_s, more.length_s]),
        )

    def at(self, clock_s: IntArray | int) -> IntArray:
        """Return the indices of the slots that contain the given local times.

        An ambiguous time maps to its first occurrence, and a skipped time to the next slot.
        """
        import numpy as np

        ends_s = np.maximum.accumulate(self.start_s + self.length_s)
        return np.searchsorted(ends_s, clock_s, side="right")

    def days_before(self, slots: IntArray, days: int) -> IntArray:
        """Return for each slot the one at the same time of day, `days` days earlier.

        Slots are matched by their midpoint. The index is negative if it would precede the first
        slot.
        """
        import numpy as np

        middle_s = self.start_s[slots] + self.length_s[slots] // 2 - days * SECONDS_PER_DAY
        first_day_s = self.start_s[0] // SECONDS_PER_DAY * SECONDS_PER_DAY
        return np.where(middle_s < first_day_s, -1, self.at(middle_s))

    def last_known(self, slots: IntArray, season_days: int, known: int) -> IntArray:
        """Find the latest known slots at the same time of day, stepping back by `season_days`.

        Args:
            slots: indices of the slots whose time of day is looked up.
            season_days: length of a season, at least 1.
            known: index of the first slot that is excluded.

        Returns:
            Indices in the shape of `slots`; negative where they would precede the first slot.
        """
        days = season_days
        earlier = self.days_before(slots, days)
        while (too_late := earlier >= known).any():
            days += season_days
            earlier[too_late] = self.days_before(slots[too_late], days)
        return earlier


def as_long_as(energy_wh: IntArray, from_s: IntArray, to_s: IntArray) -> IntArray:
    """Rescale slot energies to another slot length at constant power, rounding half up.

    Args:
        energy_wh: energies of any shape.
        from_s: original slot lengths, > 0, broadcast against the energies.
        to_s: target slot lengths, broadcast likewise.
    """
    if (from_s == to_s).all():
        return energy_wh
    scaled: IntArray = (2 * energy_wh * to_s + from_s) // (2 * from_s)
    return scaled
