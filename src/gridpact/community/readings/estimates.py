"""Estimation of missing readings from the ledger's readings of earlier days."""

from __future__ import annotations

from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.ledger_days import energy_of
from gridpact.community.membership.terms import point_id
from gridpact.energy.metering.substitutes import mend
from gridpact.energy.tables.calendar import day_bounds, parse_zone, slots_of_days, wall_clock
from gridpact.markets.sharing.days.types import MarkedEnergy, MarkedPoint

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date, tzinfo

    from gridpact.community.membership.types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.core.model import Slot, WallClock


class _Span(NamedTuple):
    """Days in a row with their intervals."""

    days: Sequence[date]
    clock: WallClock
    firsts: Sequence[int]
    """Place of the first interval of each day, and the end of the last."""


def with_estimates(
    office: Office,
    people: Sequence[Person],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    days: Sequence[date],
) -> dict[tuple[str, date], MarkedEnergy]:
    """Fill gaps of new readings, and whole days that metering points lack.

    What is missing takes the energy of a week or a day before, as `mend` does. Without any it stays
    as it is, and a day without readings is left out.

    Args:
        energies: that are about to be written, by member and day.
        days: in a row; the first one has readings.
    Returns:
        the same with estimates, as far as it differs from the ledger.
    """
    held = {
        (one.id, day): energy
        for one in people
        for day in days
        if (energy := energies.get((one.id, day)) or energy_of(office, one.id, day))
    }
    zone = parse_zone(office.settings.time_zone)
    slots = list(_slots(held, days, zone))
    span = _Span(days, wall_clock(slots, zone), [0, *accumulate(map(len, slots))])
    found = dict(energies)
    for person in people:
        seen = {
            (one.point, day): one
            for day in days
            if (person.id, day) in held
            for one in held[person.id, day].points
        }
        new = {place: one for place, one in seen.items() if (person.id, place[1]) in energies}
        for holding in person.member.holdings:
            new |= _estimated(holding, seen, new, span)
        for day in {day for _, day in new}:
            before = energy_of(office, person.id, day)
            known = {one.point: one for one in before.points} if before is not None else {}
            points = known | {point: one for (point, at), one in new.items() if at == day}
            if points == known:  # estimated like this before
                found.pop((person.id, day), None)
                continue
            version = before.version + 1 if before is not None else 1
            found[person.id, day] = MarkedEnergy(
                version, [one for _, one in sorted(points.items())]
            )
    return found


def _slots(
    held: Mapping[tuple[str, date], MarkedEnergy], days: Sequence[date], zone: tzinfo
) -> Iterator[tuple[Slot, ...]]:
    """Cut each day into as many intervals as its readings have, or those of the day before."""
    counts: dict[date, int] = {}
    for (_, day), energy in held.items():
        lengths = (len(one.taken_wh or one.given_wh) for one in energy.points)
        counts[day] = max(counts.get(day, 0), *lengths, 0)
    length_s = 0
    for day in days:
        ((start_s, end_s),) = day_bounds(day, 1, zone)
        length_s = (end_s - start_s) // counts[day] if counts.get(day) else length_s
        yield slots_of_days(day, 1, zone, length_s)[0]


def _estimated(
    holding: Holding,
    seen: Mapping[tuple[str, date], MarkedPoint],
    new: Mapping[tuple[str, date], MarkedPoint],
    span: _Span,
) -> dict[tuple[str, date], MarkedPoint]:
    """Return the days of a metering point with something missing that could be estimated.

    Args:
        seen: all readings of its member, by metering point and day.
        new: those of them whose gaps are to be filled.
    """
    point = point_id(holding.point)
    wh = np.zeros((2, span.firsts[-1]), dtype=np.int64)
    missing = np.ones(span.firsts[-1], dtype=np.bool_)
    wanted = {}
    for day, first, end in zip(span.days, span.firsts, span.firsts[1:], strict=False):
        one = seen.get((point, day))
        if one is None:
            if holding.first_day <= day <= holding.last_day:
                wanted[day] = slice(first, end)
        elif len(one.taken_wh or one.given_wh) == end - first:
            for row, column in zip(wh, (one.taken_wh, one.given_wh), strict=True):
                row[first:end] = column or 0
            missing[first:end] = False
            # What the grid operator split is billed as it is.
            if one.estimated and (point, day) in new and not (one.allocated_wh or one.sold_wh):
                missing[first + np.array(one.estimated)] = True
                wanted[day] = slice(first, end)
    if not wanted:
        return {}
    taken, given = wh
    left = mend(taken, np.zeros(len(missing), dtype=np.uint8), missing, span.clock)
    mend(given, np.zeros(len(missing), dtype=np.uint8), missing, span.clock)
    return {
        (point, day): MarkedPoint(
            point,
            taken[own].tolist() if holding.takes else [],
            given[own].tolist() if holding.gives else [],
            [],
            [],
            missing[own].nonzero()[0].tolist(),
            seen[point, day].substitute if (point, day) in seen else [],
            seen[point, day].provisional if (point, day) in seen else [],
        )
        for day, own in wanted.items()
        if (point, day) in seen or not left[own].any()
    }
