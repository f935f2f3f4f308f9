"""Past days as one member may see them: the public sums, and its own slots."""

from bisect import bisect_right
from collections.abc import Sequence
from datetime import date, datetime, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.views.energy.types import Slot
from gridpact.core.units import SECONDS_PER_HOUR

if TYPE_CHECKING:
    from gridpact.community.views.energy_history.service import History

AGE_DAYS_MAX = 45
"""Maximum age of the days used. Readings may arrive monthly, but older ones are out of season."""
ROUNDING_W = 20
"""Shortfall that still counts as full cover, because an allocation rounds to whole Wh."""


class Flows(NamedTuple):
    """The mean power of a member or of the community in a slot; fields are as in `Slot`."""

    import_w: int = 0
    export_w: int = 0
    bought_w: int = 0
    sold_w: int = 0

    @property
    def is_covered(self) -> bool:
        """Whether neighbours delivered all of the import."""
        return self.import_w - self.bought_w <= min(ROUNDING_W, self.bought_w)


class VisibleDay(NamedTuple):
    """The slots of a past day that a member may see, in chronological order."""

    day: date
    public: Sequence[Slot]
    """The community's sums, which are zero where they are withheld."""
    own: Sequence[Slot]

    def locate_s(self, time: datetime) -> int:
        """Return the moment of this day that has the same local time of day."""
        return int(datetime.combine(self.day, time.timetz()).timestamp())


def find_flows(slots: Sequence[Slot], at_s: int) -> Flows:
    """Return the flows of the slot that includes a moment; they are zero without one."""
    index = bisect_right(slots, at_s, key=lambda slot: slot.end_s)
    if index == len(slots) or at_s < slots[index].start_s:
        return Flows()
    slot = slots[index]
    energies_wh = slot.import_wh, slot.export_wh, slot.bought_wh, slot.sold_wh
    return Flows(*(wh * SECONDS_PER_HOUR // (slot.end_s - slot.start_s) for wh in energies_wh))


def find_slot_start(now: datetime, length_s: int) -> datetime:
    """Return the start of the current slot, counting slots from local midnight."""
    now_s = int(now.timestamp())
    midnight_s = int(now.replace(hour=0, minute=0, second=0, fold=0).timestamp())
    return datetime.fromtimestamp(now_s - (now_s - midnight_s) % length_s, now.tzinfo)


def read_visible_days(history: History, member: str, today: date, count: int) -> list[VisibleDay]:
    """Return the community's latest settled days before today, the oldest first."""
    known = history.sum_days(today - timedelta(AGE_DAYS_MAX), today - timedelta(1))
    days = list(known)[-count:]
    public = history.read_public_days(days)
    own = history.read_days(member, days)
    return [VisibleDay(day, public[day], own[day]) for day in days]
