"""Hourly matching score: the share of consumption covered by certificates of the same slot."""

from collections.abc import Callable, Iterable
from typing import NamedTuple

from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import PERMILLE, floor_divide


class Coverage(NamedTuple):
    """Consumption in a group of slots and its coverage by certificates."""

    used_wh: int
    retired_wh: int
    matched_wh: int
    """Retired energy, capped per slot at the consumption of that slot."""

    @property
    def permille(self) -> int | None:
        """The matching score, rounded down; None without consumption."""
        return floor_divide(PERMILLE * self.matched_wh, self.used_wh) if self.used_wh else None


def matched_by(days: Iterable[DailyUse], group: Callable[[int], int]) -> dict[int, Coverage]:
    """Aggregate consumption and coverage by `group(start_s)`, such as the hour of the slot."""
    totals: dict[int, Coverage] = {}
    for day in days:
        for start_s, used_wh, retired_wh in zip(
            day.starts_s, day.used_wh, day.retired_wh, strict=True
        ):
            key = group(start_s)
            before = totals.get(key, Coverage(0, 0, 0))
            totals[key] = Coverage(
                before.used_wh + used_wh,
                before.retired_wh + retired_wh,
                before.matched_wh + min(used_wh, retired_wh),
            )
    return totals


def matched_permille(days: Iterable[DailyUse]) -> int | None:
    """Return the matching score of a member or community, rounded down; None without consumption.

    Coverage is capped per slot, so a surplus at noon does not cover the evening.
    """
    used_wh = matched_wh = 0
    for day in days:
        used_wh += sum(day.used_wh)
        matched_wh += sum(min(pair) for pair in zip(day.used_wh, day.retired_wh, strict=True))
    return floor_divide(PERMILLE * matched_wh, used_wh) if used_wh else None
