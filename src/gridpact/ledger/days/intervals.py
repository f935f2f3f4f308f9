"""The energy that counts for a member in a slot, given its membership and its daily readings."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from gridpact.core.model import Side
from gridpact.core.units import SECONDS_PER_HOUR, ceil_divide, floor_divide
from gridpact.ledger.days.overrides import OVERRIDE
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.days.trading import BillableEnergy, DayPrices
from gridpact.ledger.days.types import (
    WHOLE_PERCENT,
    DayEnergy,
    DayMarks,
    MarkedPoint,
    Membership,
    join_marks,
    midnight_s,
)
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.grid_limits import MemberLimits, find_limit_wh

_SHORTEST_DAY_H, _DAY_H, _LONGEST_DAY_H = 23, 24, 25


def slot_wh(energies: Sequence[int], day_length_s: int, from_s: int, until_s: int) -> int:
    """Return the energy between two times of a day, in seconds since its start.

    An interval that spans several slots is spread evenly over them, and its parts sum to it.

    >>> [slot_wh([10, 0], 7200, start_s, start_s + 900) for start_s in range(0, 3600, 900)]
    [2, 3, 2, 3]
    """
    if not energies:
        return 0
    first, before = divmod(from_s * len(energies), day_length_s)
    last, into = divmod(until_s * len(energies), day_length_s)
    whole_wh = sum(energies[first:last]) - floor_divide(energies[first] * before, day_length_s)
    return whole_wh + (floor_divide(energies[last] * into, day_length_s) if into else 0)


def locate_slot(intervals: int, day: range, slot: range, *, is_first: bool) -> tuple[int, int, int]:
    """Return the arguments of `slot_wh` for a register of a day: its length and the slot's span.

    Args:
        intervals: number of values in the register.
        day: the Unix seconds that the day's slots cover.
        slot: the Unix seconds of the slot.
        is_first: whether this is the market's first day, whose slots may start after midnight.
    """
    length_s = len(day)
    if is_first and intervals >= _SHORTEST_DAY_H:
        # The ledger has no time zone, but the number of values reveals a change of the clocks.
        changed = [hours for hours in (_SHORTEST_DAY_H, _LONGEST_DAY_H) if intervals % hours == 0]
        length_s = max(length_s, max(changed, default=_DAY_H) * SECONDS_PER_HOUR)
    day_start_s = day.stop - length_s
    return length_s, slot.start - day_start_s, slot.stop - day_start_s


@dataclass(frozen=True, slots=True)
class DayReadings:
    """The memberships and the metering operator's readings of one day."""

    prices: DayPrices
    percents: dict[str, dict[str, int]]
    """Participation factor in percent, by member and then by participating metering point."""
    points: dict[str, list[MarkedPoint]]
    """Readings of each member's participating metering points, if none of them is missing."""
    versions: dict[str, int]
    is_stated: bool
    """Whether the grid operator has allocated the day's shared energy."""
    grid_limits: dict[str, MemberLimits]
    """Limits of the members' connections. An allocation by the grid operator overrides them."""
    overridden: frozenset[str] = frozenset()
    """The members whose devices' readings the office has replaced by those in `points`."""

    @classmethod
    def read(cls, draft: Draft, market: str, prices: DayPrices) -> DayReadings:
        """Load a day's memberships and the metering operator's readings from the state."""
        cache = {} if draft.day_cache is None else draft.day_cache
        day = cache.get(prices.day)
        if not isinstance(day, DayReadings):
            day = cache[prices.day] = cls._load(draft, market, prices)
        return replace(day, prices=prices)

    @classmethod
    def _load(cls, draft: Draft, market: str, prices: DayPrices) -> DayReadings:
        at_s = midnight_s(prices.day)
        percents = {
            owner_of(key): {
                term.meter: term.percent
                for term in draft.require(key, Membership).participations
                if term.since_s <= at_s < term.until_s
            }
            for key in draft.group(f"membership/{market}")
        }
        marks = read_by_member(draft, "marks", market, prices.day, DayMarks)
        points, versions = {}, {}
        for owner, energy in read_by_member(draft, "energy", market, prices.day, DayEnergy).items():
            # Readings of a point that the member does not hold on this day never count for it.
            by_name = {
                point.point: point
                for point in join_marks(energy, marks.get(owner)).points
                if point.taken_wh or point.given_wh  # a point without values is missing, not zero
            }
            held = percents.get(owner, {})
            versions[owner] = energy.version
            if held and held.keys() <= by_name.keys():
                points[owner] = [by_name[name] for name in sorted(held)]
        is_stated = any(
            point.allocated_wh or point.sold_wh for own in points.values() for point in own
        )
        # Suppliers bill only what was not allocated, so capping an allocation would leave energy
        # for which nobody pays.
        limits = read_by_member(draft, "grid-limits", market, prices.day, MemberLimits)
        limits = {} if is_stated else limits
        overridden = frozenset(map(owner_of, draft.group(f"{OVERRIDE}/{market}/{prices.day}")))
        return cls(prices, percents, points, versions, is_stated, limits, overridden)

    def takes_part(self, owner: str) -> bool:
        """Return whether a member shares energy on this day; without a membership it does."""
        return self.percents.get(owner) != {}

    def limit(self, owner: str, slot: range, metered: BillableEnergy) -> BillableEnergy:
        """Return `metered` with the import and export that a member may exchange with others."""
        import_wh, export_wh = metered.import_wh, metered.export_wh
        percents, points = self.percents.get(owner, {}), self.points.get(owner, [])
        percent = min(percents.values(), default=WHOLE_PERCENT)
        if not self.takes_part(owner):
            need_wh = surplus_wh = 0
        elif self.is_stated:
            # The supplier bills whatever the grid operator did not allocate.
            need_wh = sum(self._sum(point.allocated_wh, slot) for point in points)
            surplus_wh = sum(self._sum(point.sold_wh, slot) for point in points)
        elif points and percent < WHOLE_PERCENT:
            need_wh = surplus_wh = 0
            for point in points:
                need_wh += _scale(self._sum(point.taken_wh, slot), percents[point.point])
                surplus_wh += _scale(self._sum(point.given_wh, slot), percents[point.point])
        elif percent == WHOLE_PERCENT:
            need_wh, surplus_wh = import_wh, export_wh
        else:
            need_wh, surplus_wh = _scale(import_wh, percent), _scale(export_wh, percent)
        need_wh = min(need_wh, import_wh)
        surplus_wh = min(surplus_wh, export_wh)
        if owner in self.grid_limits:
            need_wh = self._cap(owner, slot, Side.BID, need_wh)
            surplus_wh = self._cap(owner, slot, Side.OFFER, surplus_wh)
        return BillableEnergy(
            import_wh, export_wh, need_wh, surplus_wh, metered.estimated, metered.by_device
        )

    def correct(self, owner: str, slot: range, settled: BillableEnergy) -> BillableEnergy:
        """Return a member's energy according to the latest readings of the billed source."""
        points, latest = self.points.get(owner), settled
        if points is not None:
            is_estimate = any(self._is_estimate(point, slot) for point in points)
            # A slot has a device's readings only if the terms bill them, so a file overrides these
            # only by the office's decision. It always overrides the values of an earlier file.
            keeps_device = settled.by_device and owner not in self.overridden
            if settled.estimated or not (keeps_device or is_estimate):
                latest = settled._replace(
                    import_wh=sum(self._sum(point.taken_wh, slot) for point in points),
                    export_wh=sum(self._sum(point.given_wh, slot) for point in points),
                    estimated=int(is_estimate),
                )
        return self.limit(owner, slot, latest)

    def _cap(self, owner: str, slot: range, side: Side, energy_wh: int) -> int:
        limit_wh = find_limit_wh(self.grid_limits[owner].limits, slot, side)
        return energy_wh if limit_wh is None else min(energy_wh, limit_wh)

    def _locate(self, intervals: int, slot: range) -> tuple[int, int, int]:
        day = range(self.prices.start_s, self.prices.end_s)
        return locate_slot(intervals, day, slot, is_first=bool(self.prices.is_first))

    def _sum(self, energies: Sequence[int], slot: range) -> int:
        return slot_wh(energies, *self._locate(len(energies), slot)) if energies else 0

    def _is_estimate(self, point: MarkedPoint, slot: range) -> bool:
        intervals = len(point.taken_wh or point.given_wh)
        length_s, from_s, until_s = self._locate(intervals, slot)
        first = floor_divide(from_s * intervals, length_s)
        end = ceil_divide(until_s * intervals, length_s)
        return not set(range(first, end)).isdisjoint(point.estimated + point.provisional)


def _scale(energy_wh: int, percent: int) -> int:
    return floor_divide(energy_wh * percent, WHOLE_PERCENT)
