"""Estimation of missing readings from the ledger's readings of earlier days."""

from collections import defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.member_types import key_of
from gridpact.community.members.contract_parties import list_contracts, restrict_to_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.register_sums import (
    join_at_edges,
    list_days,
    read_sums,
    scale_to_sum,
)
from gridpact.energy.metering.substitutes import substitute_missing
from gridpact.energy.tables.calendar import (
    day_bounds,
    edges_s,
    parse_zone,
    slots_of_days,
    wall_clock,
)
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint, PointEnergy

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from datetime import date, tzinfo

    from numpy.typing import NDArray

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import RegisterSum
    from gridpact.core.model import Slot, WallClock
    from gridpact.core.quantize import IntArray


class _Span(NamedTuple):
    """Consecutive days and their intervals."""

    days: Sequence[date]
    clock: WallClock
    firsts: Sequence[int]
    """Index of each day's first interval, followed by the total number of intervals."""
    edges_s: IntArray
    """Start of each interval and end of the last, in Unix seconds."""

    def find_intervals(self, item: RegisterSum) -> slice:
        """Return the intervals that a register's sum overlaps."""
        first, end = np.searchsorted(self.edges_s, [item.start_s + 1, item.end_s]).tolist()
        return slice(max(first - 1, 0), min(end, self.firsts[-1]))

    def is_edge(self, time_s: int) -> bool:
        """Return whether a time is inside none of the intervals."""
        index = int(np.searchsorted(self.edges_s, time_s))
        return not 0 < index < len(self.edges_s) or int(self.edges_s[index]) == time_s


class _Sums(NamedTuple):
    """The sums of one metering point's registers."""

    known: Sequence[RegisterSum]
    imported: Sequence[RegisterSum]
    """The part of `known` within which earlier estimates are made again."""


def with_estimates(
    office: Office,
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    days: Sequence[date],
    register_sums: Sequence[RegisterSum] = (),
) -> dict[tuple[str, date], MarkedEnergy]:
    """Fill gaps in new readings, and days on which a metering point has no readings.

    A missing value is copied from a week or a day earlier, as in `substitute_missing`. If neither
    exists, the point's day is skipped, even if a part of it is measured. Where a register shows the
    energy of a gap, the copied values give only the shape, and are scaled to that energy.

    In an organiser's market, a party to a contract
    gets a placeholder for such a day, so that it does not hold up the other contracts.

    Args:
        energies: readings that are about to be written, by member and day.
        days: consecutive days, of which the first has readings.
        register_sums: sums, stored or new, within which earlier estimates are made again.

    Returns:
        `energies` with the estimates added, without skipped days and those that equal the ledger's.
    """
    available = {
        (item.id, day): energy
        for item in people
        for day in days
        if (energy := energies.get((item.id, day)) or energy_of(office, item.id, day))
    }
    zone = parse_zone(office.settings.time_zone)
    slots = list(_list_day_slots(available, days, zone))
    span = _Span(days, wall_clock(slots, zone), [0, *accumulate(map(len, slots))], edges_s(slots))
    known_sums = read_sums(office.folder, register_sums)
    imported_sums = set(register_sums)
    filled = dict(energies)
    parties = restrict_to_contracts(office, people) if list_contracts(office) else ()
    contracted = {person.id: person.member.holdings for person in parties}
    for person in people:
        readings = {
            (item.point, day): item
            for day in days
            if (person.id, day) in available
            for item in available[person.id, day].points
        }
        new = {key: item for key, item in readings.items() if (person.id, key[1]) in energies}
        days_to_write = {day for _, day in new}
        skipped = set()
        for holding in person.member.holdings:
            known = known_sums.get(key_of(holding.point), [])
            sums = _Sums(known, [item for item in known if item in imported_sums])
            point = ledger_point_id(office, holding.point)
            estimates, unfilled = _estimate_point(point, holding, readings, new, span, sums)
            # If the ledger has a part of the day already, these gaps hold its earlier estimates.
            skipped |= {
                (point, day)
                for day in unfilled
                if has_measurements(estimates[point, day])
                and not _is_stored(office, person.id, point, day)
            }
            new |= estimates
            if known:  # The point's next holding, such as a new share, continues the same gap.
                readings |= estimates
        new = {key: item for key, item in new.items() if key not in skipped}
        for holding in contracted.get(person.id, ()):
            point = ledger_point_id(office, holding.point)
            new |= _list_placeholders(point, holding, (readings.keys() - skipped) | set(new), span)
        for day in days_to_write.union(day for _, day in new):
            before = energy_of(office, person.id, day)
            stored = {item.point: item for item in before.points} if before is not None else {}
            points = stored | {point: item for (point, at), item in new.items() if at == day}
            if points == stored:  # nothing is new, or the ledger already has these estimates
                filled.pop((person.id, day), None)
                continue
            version = before.version + 1 if before is not None else 1
            filled[person.id, day] = MarkedEnergy(
                version, [item for _, item in sorted(points.items())]
            )
    return filled


def _is_stored(office: Office, member_id: str, point: str, day: date) -> bool:
    """Return whether the ledger has measurements of a metering point's day."""
    energy = energy_of(office, member_id, day)
    points = energy.points if energy else ()
    return any(item.point == point and has_measurements(item) for item in points)


def rescale_estimates(
    office: Office,
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    days: Sequence[date],
    register_sums: Sequence[RegisterSum],
) -> dict[tuple[str, date], MarkedEnergy]:
    """Return `energies` with the earlier estimates within these sums made again, but no new ones.

    Readings for a part of a gap change the energy that is left for the estimates of the rest.
    """
    spanned = {
        (ledger_point_id(office, item.point), day)
        for item in register_sums
        for day in list_days(item, office.settings.zone)
    }
    spanned_days = {day for _, day in spanned}.intersection(days)
    latest = {
        (person.id, day): energy
        for person in people
        for day in spanned_days
        if (energy := energies.get((person.id, day)) or energy_of(office, person.id, day))
    }
    outdated = [
        (key, item)
        for key, energy in latest.items()
        for item in energy.points
        if item.estimated and (item.point, key[1]) in spanned and not is_placeholder(item)
    ]
    filled = with_estimates(office, people, energies, days, register_sums) if outdated else {}
    revised = {
        (key, item.point): item for key in latest.keys() & filled for item in filled[key].points
    }
    changes = [(key, old, revised.get((key, old.point), old)) for key, old in outdated]
    # Estimates that still add up stay as they are, since another shape would correct bills in vain.
    differences: dict[str, IntArray] = defaultdict(lambda: np.zeros(2, dtype=np.int64))
    for _, old, new in changes:
        differences[old.point] += [sum(new.taken_wh), sum(new.given_wh)]
        differences[old.point] -= [sum(old.taken_wh), sum(old.given_wh)]
    result = dict(energies)
    for key, old, new in changes:
        if new != old and differences[old.point].any():
            points = [new if item == old else item for item in result.get(key, latest[key]).points]
            result[key] = MarkedEnergy(filled[key].version, points)
    return result


def has_measurements(energy: PointEnergy) -> bool:
    """Return whether any interval of a day's readings is not an estimate."""
    return len(energy.estimated) < len(energy.taken_wh or energy.given_wh)


def is_placeholder(energy: PointEnergy) -> bool:
    """Return whether a day's readings are zeros that stand in for values that nobody knows."""
    count = len(energy.allocated_wh or energy.sold_wh)
    return 0 < count == len(energy.estimated) and not any((*energy.taken_wh, *energy.given_wh))


def _list_placeholders(
    point: str, holding: Holding, known: Collection[tuple[str, date]], span: _Span
) -> dict[tuple[str, date], MarkedPoint]:
    placeholders = {}
    for day, first, end in zip(span.days, span.firsts, span.firsts[1:], strict=False):
        if holding.first_day <= day <= holding.last_day and (point, day) not in known:
            sides = [[0] * (end - first) if used else [] for used in (holding.takes, holding.gives)]
            # With an allocation of zero, the grid operator's allocation still binds the others.
            placeholders[point, day] = MarkedPoint(
                point, sides[0], sides[1], sides[0], sides[1], list(range(end - first)), [], []
            )
    return placeholders


def _list_day_slots(
    energies: Mapping[tuple[str, date], MarkedEnergy], days: Sequence[date], zone: tzinfo
) -> Iterator[tuple[Slot, ...]]:
    """Yield each day's slots, with the interval length of its readings or the previous day's."""
    counts: dict[date, int] = {}
    for (_, day), energy in energies.items():
        lengths = (len(point.taken_wh or point.given_wh) for point in energy.points)
        counts[day] = max(counts.get(day, 0), *lengths, 0)
    length_s = 0
    for day in days:
        ((start_s, end_s),) = day_bounds(day, 1, zone)
        length_s = (end_s - start_s) // counts[day] if counts.get(day) else length_s
        yield slots_of_days(day, 1, zone, length_s)[0]


def _estimate_point(
    point: str,
    holding: Holding,
    readings: Mapping[tuple[str, date], MarkedPoint],
    new: Mapping[tuple[str, date], MarkedPoint],
    span: _Span,
    sums: _Sums,
) -> tuple[dict[tuple[str, date], MarkedPoint], list[date]]:
    """Estimate a metering point's missing readings.

    Args:
        point: its id on the ledger.
        readings: all readings of the point's member, by metering point and day.
        new: the subset of `readings` whose gaps are to be filled.

    Returns:
        The days with estimates, and those among them that have a gap with nothing to copy.
    """
    wh = np.zeros((2, span.firsts[-1]), dtype=np.int64)
    missing = np.ones(span.firsts[-1], dtype=np.bool_)
    # An earlier estimate is made again once a register shows the energy of its time.
    has_new_sum = np.zeros_like(missing)
    for item in sums.imported:
        has_new_sum[span.find_intervals(item)] = True
    wanted = {}
    for day, first, end in zip(span.days, span.firsts, span.firsts[1:], strict=False):
        energy = readings.get((point, day))
        if energy is None:
            if holding.first_day <= day <= holding.last_day:
                wanted[day] = slice(first, end)
        elif len(energy.taken_wh or energy.given_wh) == end - first and not is_placeholder(energy):
            for row, column in zip(wh, (energy.taken_wh, energy.given_wh), strict=True):
                row[first:end] = column or 0
            missing[first:end] = False
            # Readings that the grid operator has allocated are billed unchanged.
            if (
                energy.estimated
                and ((point, day) in new or has_new_sum[first:end].any())
                and not (energy.allocated_wh or energy.sold_wh)
            ):
                missing[first + np.array(energy.estimated)] = True
                wanted[day] = slice(first, end)
    if not wanted:
        return {}, []
    taken, given = wh
    unfilled = substitute_missing(
        taken, np.zeros(len(missing), dtype=np.uint8), missing, span.clock
    )
    substitute_missing(given, np.zeros(len(missing), dtype=np.uint8), missing, span.clock)
    is_wanted = np.zeros_like(missing)
    for intervals in wanted.values():
        is_wanted[intervals] = True
    for item in join_at_edges(sums.known, span.is_edge):
        _level_unfilled(wh, missing, unfilled, span.find_intervals(item))
        unfilled[_scale_estimates(wh, missing, is_wanted, item, span)] = False
    estimates = {
        (point, day): MarkedPoint(
            point,
            taken[intervals].tolist() if holding.takes else [],
            given[intervals].tolist() if holding.gives else [],
            [],
            [],
            missing[intervals].nonzero()[0].tolist(),
            readings[point, day].substitute if (point, day) in readings else [],
            readings[point, day].provisional if (point, day) in readings else [],
        )
        for day, intervals in wanted.items()
        if (point, day) in readings or not unfilled[intervals].any()
    }
    return estimates, [day for _, day in estimates if unfilled[wanted[day]].any()]


def _level_unfilled(
    wh: IntArray, missing: NDArray[np.bool_], unfilled: NDArray[np.bool_], gap: slice
) -> None:
    """Give the intervals of a gap that have nothing to copy the mean of its copies, in place.

    They hold zeros or earlier estimates, so scaling would put all energy on some of the days.
    """
    copies = wh[:, gap][:, missing[gap] & ~unfilled[gap]]
    mean_wh = copies.sum(axis=1, keepdims=True) // max(copies.shape[1], 1)
    wh[:, gap][:, unfilled[gap]] = mean_wh


def _scale_estimates(
    wh: IntArray,
    missing: NDArray[np.bool_],
    is_wanted: NDArray[np.bool_],
    item: RegisterSum,
    span: _Span,
) -> IntArray:
    """Scale estimates in place so that they complete a register's sum; return their indices.

    Args:
        wh: shape (2, T), consumption and feed-in.
        is_wanted: shape (T,), the intervals of the days that are being filled.
    """
    intervals = span.find_intervals(item)
    indices = np.arange(intervals.start, intervals.stop)
    scaled = indices[missing[intervals] & is_wanted[intervals]]
    if not len(scaled):
        return scaled
    read = indices[~missing[intervals]]
    edges = span.edges_s[intervals.start : intervals.stop + 1].clip(item.start_s, item.end_s)
    scaled_s, read_s = (int(np.diff(edges)[own - intervals.start].sum()) for own in (scaled, read))
    # A gap may reach into another holder's days, or beyond those asked for. They keep their share.
    unread_s = item.end_s - item.start_s - read_s
    for row, total_wh in zip(wh, (item.taken_wh, item.given_wh), strict=True):
        rest_wh = max(total_wh - int(row[read].sum()), 0)
        row[scaled] = scale_to_sum(row[scaled], rest_wh * scaled_s // unread_s)
    return scaled
