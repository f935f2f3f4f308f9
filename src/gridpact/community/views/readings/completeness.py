"""Completeness of readings, by day and metering point."""

from bisect import bisect_left, bisect_right
from collections.abc import Mapping
from datetime import date, timedelta, tzinfo
from enum import StrEnum
from functools import lru_cache
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.ledger_days import settled_day
from gridpact.community.members.contract_parties import restrict_to_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET
from gridpact.community.readings.gaps import days_with_readings
from gridpact.energy.tables.calendar import day_bounds, days_between
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.days.types import DayEnergy, DayMarks

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


_Point = tuple[str, str]
"""A member id and the id of one of its metering points."""


class Coverage(StrEnum):
    """Completeness of a day's readings, for one meter or for the least complete of several."""

    COMPLETE = "complete"
    ESTIMATED = "estimated"
    """Some values are estimates, or the grid operator's substitute or provisional values."""
    MISSING = "missing"


class Meter(NamedTuple):
    """A metering point, and the member who holds it."""

    member: str
    """The member's id."""
    name: str
    point: str


class DayCoverage(NamedTuple):
    """The meters that take part on a day, and those of them that were not fully measured."""

    day: date
    meter_count: int
    estimated: list[Meter]
    missing: list[Meter]

    @property
    def state(self) -> Coverage:
        """The completeness of the day's least complete meter."""
        if self.missing:
            return Coverage.MISSING
        return Coverage.ESTIMATED if self.estimated else Coverage.COMPLETE

    @property
    def measured_count(self) -> int:
        """The number of meters that were measured all day."""
        return self.meter_count - len(self.estimated) - len(self.missing)


def find_first_day(office: Office) -> date | None:
    """Return the first day for which readings are expected; None before the first import."""
    first_day = get_mode(office).get_first_day()
    if first_day not in {date.min, office.settings.first_billed_day}:  # A market has begun.
        return first_day
    # Billing needs the whole period, also if the first file begins in its middle.
    periods = {
        *map(office.settings.period, days_with_readings(office)[:1]),
        *office.issued_periods(),
    }
    start = min((office.settings.days_of(name)[0] for name in periods), default=None)
    return start and (office.settings.first_billed_day or start)


def assess_days(
    office: Office, people: Sequence[Person], first: date, last: date, today: date
) -> list[DayCoverage]:
    """Return the completeness of each day that should have readings; today only if it has any."""
    start = find_first_day(office)
    if start is None or max(first, start) > min(last, today):
        return []
    holdings = [
        (Meter(person.id, person.member.name, holding.point), holding.first_day, holding.last_day)
        for person in restrict_to_contracts(office, people)
        for holding in person.member.holdings
    ]
    # Several parts of a page ask, and most changes of members leave the answer as it is.
    inputs, known = (holdings, office.settings), office.entries.results.get("coverage")
    if known is None or known[0] != inputs:
        known = office.entries.results["coverage"] = inputs, {}
    by_day: dict[date, DayCoverage] = known[1]
    days = days_between(max(first, start), min(last, today))
    by_day.update(_assess(office, holdings, [day for day in days if day not in by_day]))
    coverages = (by_day[day] for day in days)
    return [
        item for item in coverages if item.meter_count and (item.day < today or not item.missing)
    ]


def _assess(
    office: Office, holdings: Sequence[tuple[Meter, date, date]], days: Sequence[date]
) -> dict[date, DayCoverage]:
    changes = sorted({first for _, first, _ in holdings}), sorted({last for *_, last in holdings})
    result: dict[date, DayCoverage] = {}
    # The same meters take part from one first or last day of a holding to the next.
    for _, run in groupby(
        days, lambda day: (bisect_right(changes[0], day), bisect_left(changes[1], day))
    ):
        run_days = list(run)
        held = [
            (meter, (meter.member, ledger_point_id(office, meter.point)))
            for meter, first, last in holdings
            if first <= run_days[0] <= last
        ]
        points = {point for _, point in held}
        result |= {day: _assess_day(office, day, held, points) for day in run_days}
    return result


def _assess_day(
    office: Office, day: date, held: Sequence[tuple[Meter, _Point]], points: set[_Point]
) -> DayCoverage:
    coverage, settled = DayCoverage(day, len(held), [], []), settled_day(office, day)
    if settled is not None and settled.ended:
        return coverage  # The day was billed, and its readings and marks have left the state.
    read, measured = office.entries.summarize_day("energy", day, _list_read_points)
    marked = office.entries.summarize_day("marks", day, _list_marked_points)
    doubtful, is_traded = (points - measured) | (points & marked), not office.is_shared(day)
    for meter, point in held if doubtful else ():
        if point in doubtful:
            state = Coverage.ESTIMATED if point in read else Coverage.MISSING
            if is_traded and point not in read:
                state = _assess_slots(office, meter.member, day)
            if state is Coverage.MISSING:
                coverage.missing.append(meter)
            elif state is Coverage.ESTIMATED:
                coverage.estimated.append(meter)
    return coverage


def _list_read_points(
    energies: Mapping[str, DayEnergy],
) -> tuple[frozenset[_Point], frozenset[_Point]]:
    """Return the metering points that have readings, and those without any estimated value."""
    read = _share(
        frozenset(
            (member, item.point) for member, energy in energies.items() for item in energy.points
        )
    )
    estimated = {
        (member, item.point)
        for member, energy in energies.items()
        for item in energy.points
        if item.estimated
    }
    return read, read - estimated if estimated else read


@lru_cache(maxsize=4)
def _share(points: frozenset[_Point]) -> frozenset[_Point]:
    """Return an equal set that is in memory already, as most days have the same points."""
    return points


def _list_marked_points(marks: Mapping[str, DayMarks]) -> set[_Point]:
    return {(member, item.point) for member, own in marks.items() for item in own.points}


def _assess_slots(office: Office, member: str, day: date) -> Coverage:
    """Assess a day without a file by the member's traded slots, from a device or an estimate."""
    traded = office.value(traded_key(member, MARKET, day.isoformat()), TradedDay)
    slots, end_s = traded.slots if traded else [], _find_end_s(day, office.settings.zone)
    if not slots or slots[-1].start_s + office.market.slot_length_s < end_s:
        # If the day is settled nevertheless, the member joined the market later that day.
        return Coverage.MISSING if settled_day(office, day) is None else Coverage.COMPLETE
    return Coverage.ESTIMATED if any(slot.estimated for slot in slots) else Coverage.COMPLETE


@lru_cache(maxsize=1)  # All members of a day ask in turn.
def _find_end_s(day: date, zone: tzinfo) -> int:
    return day_bounds(day, 1, zone)[0][1]


def group_incomplete_days(days: Sequence[DayCoverage]) -> Iterator[tuple[DayCoverage, date]]:
    """Group consecutive days with equal gaps; yield the first day's coverage and the last date."""
    runs = groupby(enumerate(days), lambda pair: (pair[1].day - timedelta(pair[0]), pair[1][1:]))
    for _, pairs in runs:
        run = [coverage for _, coverage in pairs]
        if run[0].state is not Coverage.COMPLETE:
            yield run[0], run[-1].day
