"""Completeness of readings, by day and metering point."""

from __future__ import annotations

from datetime import date, timedelta
from enum import StrEnum
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.contracts.records import restrict_to_contracts
from gridpact.community.ledger_days import settled_day
from gridpact.community.membership.terms import point_id
from gridpact.community.office import MARKET
from gridpact.community.periods.market_days import get_first_day
from gridpact.community.readings.gaps import days_with_readings
from gridpact.energy.tables.calendar import day_bounds, days_between
from gridpact.ledger.days.trading import TradedDay, traded_key
from gridpact.ledger.days.types import DayEnergy, DayMarks, energy_key, marks_key

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.membership.types import Person
    from gridpact.community.office import Office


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
    if office.is_trading:
        return get_first_day(office)
    # Billing needs the whole period, also if the first file begins in its middle.
    periods = {
        *map(office.settings.period, days_with_readings(office)[:1]),
        *office.issued_periods(),
    }
    return min((office.settings.days_of(name)[0] for name in periods), default=None)


def assess_days(
    office: Office, people: Sequence[Person], first: date, last: date, today: date
) -> list[DayCoverage]:
    """Return the completeness of each day that should have readings; today only if it has any."""
    start = find_first_day(office)
    if start is None or max(first, start) > min(last, today):
        return []
    holdings = [
        (Meter(person.id, person.member.name, holding.point), point_id(holding.point), holding)
        for person in restrict_to_contracts(office, people)
        for holding in person.member.holdings
    ]
    result = []
    for day in days_between(max(first, start), min(last, today)):
        held = [(m, key) for m, key, terms in holdings if terms.first_day <= day <= terms.last_day]
        coverage, settled = DayCoverage(day, len(held), [], []), settled_day(office, day)
        # A day that has ended was billed, and its readings and marks have left the state.
        if settled is None or not settled.ended:
            name, (bounds,) = day.isoformat(), day_bounds(day, 1, office.settings.zone)
            is_traded = not office.is_shared(day)
            for meter, key in held:
                state = _assess_file_readings(office, meter.member, key, name)
                if state is Coverage.MISSING and is_traded:
                    state = _assess_slots(office, meter.member, name, bounds[1])
                    if state is Coverage.MISSING and settled is not None:
                        state = Coverage.COMPLETE  # The member joined the market later that day.
                if state is Coverage.MISSING:
                    coverage.missing.append(meter)
                elif state is Coverage.ESTIMATED:
                    coverage.estimated.append(meter)
        if held and (day < today or not coverage.missing):
            result.append(coverage)
    return result


def _assess_file_readings(office: Office, member: str, point: str, day: str) -> Coverage:
    energy = office.value(energy_key(member, MARKET, day), DayEnergy)
    for readings in energy.points if energy else ():
        if readings.point == point:
            marks = office.value(marks_key(member, MARKET, day), DayMarks)
            is_marked = marks is not None and any(item.point == point for item in marks.points)
            return Coverage.ESTIMATED if readings.estimated or is_marked else Coverage.COMPLETE
    return Coverage.MISSING


def _assess_slots(office: Office, member: str, day: str, end_s: int) -> Coverage:
    """Assess a trading day by the member's settled slots, which a device or an estimate filled."""
    traded = office.value(traded_key(member, MARKET, day), TradedDay)
    slots = traded.slots if traded else []
    if not slots or slots[-1].start_s + office.market.slot_length_s < end_s:
        return Coverage.MISSING
    return Coverage.ESTIMATED if any(slot.estimated for slot in slots) else Coverage.COMPLETE


def group_incomplete_days(days: Sequence[DayCoverage]) -> Iterator[tuple[DayCoverage, date]]:
    """Group consecutive days with equal gaps; yield the first day's coverage and the last date."""
    runs = groupby(enumerate(days), lambda pair: (pair[1].day - timedelta(pair[0]), pair[1][1:]))
    for _, pairs in runs:
        run = [coverage for _, coverage in pairs]
        if run[0].state is not Coverage.COMPLETE:
            yield run[0], run[-1].day
