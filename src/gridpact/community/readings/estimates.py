"""Estimation of missing readings from the ledger's readings of earlier days."""

from __future__ import annotations

from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.members.contract_parties import list_contracts, restrict_to_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.energy.metering.substitutes import substitute_missing
from gridpact.energy.tables.calendar import day_bounds, parse_zone, slots_of_days, wall_clock
from gridpact.ledger.days.types import MarkedEnergy, MarkedPoint, PointEnergy

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from datetime import date, tzinfo

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.core.model import Slot, WallClock


class _Span(NamedTuple):
    """Consecutive days and their intervals."""

    days: Sequence[date]
    clock: WallClock
    firsts: Sequence[int]
    """Index of each day's first interval, followed by the total number of intervals."""


def with_estimates(
    office: Office,
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    days: Sequence[date],
) -> dict[tuple[str, date], MarkedEnergy]:
    """Fill gaps in new readings, and days on which a metering point has no readings.

    A missing value is copied from a week or a day earlier, as in `substitute_missing`. If neither
    exists, the gap remains and a day without readings is skipped.

    In an organiser's market, a party to a contract
    gets a placeholder for such a day, so that it does not hold up the other contracts.

    Args:
        energies: readings that are about to be written, by member and day.
        days: consecutive days, of which the first has readings.

    Returns:
        `energies` with the estimates added, omitting days that equal the ledger's.
    """
    available = {
        (item.id, day): energy
        for item in people
        for day in days
        if (energy := energies.get((item.id, day)) or energy_of(office, item.id, day))
    }
    zone = parse_zone(office.settings.time_zone)
    slots = list(_list_day_slots(available, days, zone))
    span = _Span(days, wall_clock(slots, zone), [0, *accumulate(map(len, slots))])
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
        for holding in person.member.holdings:
            new |= _estimate_point(
                ledger_point_id(office, holding.point), holding, readings, new, span
            )
        for holding in contracted.get(person.id, ()):
            point = ledger_point_id(office, holding.point)
            new |= _list_placeholders(point, holding, readings.keys() | new.keys(), span)
        for day in {day for _, day in new}:
            before = energy_of(office, person.id, day)
            stored = {item.point: item for item in before.points} if before is not None else {}
            points = stored | {point: item for (point, at), item in new.items() if at == day}
            if points == stored:  # the ledger already has these estimates
                filled.pop((person.id, day), None)
                continue
            version = before.version + 1 if before is not None else 1
            filled[person.id, day] = MarkedEnergy(
                version, [item for _, item in sorted(points.items())]
            )
    return filled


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
) -> dict[tuple[str, date], MarkedPoint]:
    """Estimate a metering point's missing readings and return the days that were filled.

    Args:
        point: its id on the ledger.
        readings: all readings of the point's member, by metering point and day.
        new: the subset of `readings` whose gaps are to be filled.
    """
    wh = np.zeros((2, span.firsts[-1]), dtype=np.int64)
    missing = np.ones(span.firsts[-1], dtype=np.bool_)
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
                and (point, day) in new
                and not (energy.allocated_wh or energy.sold_wh)
            ):
                missing[first + np.array(energy.estimated)] = True
                wanted[day] = slice(first, end)
    if not wanted:
        return {}
    taken, given = wh
    unfilled = substitute_missing(
        taken, np.zeros(len(missing), dtype=np.uint8), missing, span.clock
    )
    substitute_missing(given, np.zeros(len(missing), dtype=np.uint8), missing, span.clock)
    return {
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
