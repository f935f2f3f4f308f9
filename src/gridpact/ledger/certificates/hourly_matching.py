"""How much of what was used is matched by certificates of the same slot: the hourly score."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from gridpact.core.model.certificates import DailyUse
from gridpact.core.units import floor_divide

PERMILLE = 1000
HOUR_S = 3600


class Matched(NamedTuple):
    """Use in some slots, and what certificates cover of it."""

    used_wh: int
    retired_wh: int
    matched_wh: int
    """Retired for use in the same slot, at most what was used there."""

    @property
    def permille(self) -> int | None:
        """The matching score, rounded down; None without use."""
        return floor_divide(PERMILLE * self.matched_wh, self.used_wh) if self.used_wh else None


def matched_by(days: Iterable[DailyUse], group: Callable[[int], int]) -> dict[int, Matched]:
    """Add up use by what `group` returns for the start of a slot, such as its hour."""
    found: dict[int, Matched] = {}
    for day in days:
        for start_s, used_wh, retired_wh in zip(
            day.starts_s, day.used_wh, day.retired_wh, strict=True
        ):
            key = group(start_s)
            before = found.get(key, Matched(0, 0, 0))
            found[key] = Matched(
                before.used_wh + used_wh,
                before.retired_wh + retired_wh,
                before.matched_wh + min(used_wh, retired_wh),
            )
    return found


def matched_permille(days: Iterable[DailyUse]) -> int | None:
    """Return the matching score of a member or a community, rounded down; None without use.

    In each slot at most what was used counts, so a surplus at noon covers no evening.
    """
    used_wh = matched_wh = 0
    for day in days:
        used_wh += sum(day.used_wh)
        matched_wh += sum(min(pair) for pair in zip(day.used_wh, day.retired_wh, strict=True))
    return floor_divide(PERMILLE * matched_wh, used_wh) if used_wh else None
