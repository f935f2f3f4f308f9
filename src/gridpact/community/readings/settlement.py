"""Settlement of days whose readings are complete, at the prices that apply to them."""

from __future__ import annotations

from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.ledger_days import energy_of, settled_day, settled_windows
from gridpact.community.membership.contract_parties import restrict_to_contracts
from gridpact.community.membership.terms import point_id
from gridpact.community.office import MARKET, Task
from gridpact.community.readings.holders import assign_readings, plan_moves
from gridpact.community.tariffs.time_of_day import plan_windows
from gridpact.core.model import FeePayer
from gridpact.core.units import floor_divide
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.ledger.days.types import SettleDay, SettleTimedDay
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement.network_fees import price_limits

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.days.types import CommunityDay, MarkedEnergy, TimedPrices


class Settling(NamedTuple):
    """Transactions that settle days, and the days that cannot be settled yet."""

    tasks: list[Task]
    waiting: dict[date, list[str]]
    """Names of the members whose readings are missing, by day."""


def first_unbilled_day(office: Office) -> date:
    """Return the day after the last closed period, or the earliest date if none is closed."""
    ends = [office.settings.days_of(period)[1] for period in office.issued_periods()]
    return max(ends) + timedelta(days=1) if ends else FIRST_DATE


def repriced_days(office: Office) -> list[date]:
    """Return the settled days whose common price has changed in the settings."""
    unbilled = first_unbilled_day(office)
    return [
        day
        for day in office.open_days()
        if office.settings.has_own_prices(day)
        and (known := settled_day(office, day))
        and (
            _choose_prices(office, day, known, unbilled) != _get_settled_prices(known)
            or _choose_windows(office, day, known, unbilled) != settled_windows(office, day)
        )
    ]


def settling(
    office: Office,
    people: Sequence[Person],
    days: Iterable[date],
    energies: Mapping[tuple[str, date], MarkedEnergy],
) -> Settling:
    """Plan the settlement of days, after moving their readings to the metering points' holders.

    Args:
        energies: readings that are written just before these transactions, by member and day.
    """
    names = {person.id: person.member.name for person in people}
    holdings = [
        (point_id(holding.point), person.id, holding)
        for person in people
        for holding in person.member.holdings
    ]
    needed = [
        (point_id(holding.point), holding)
        for person in restrict_to_contracts(office, people)
        for holding in person.member.holdings
    ]
    tasks, waiting = [], {}
    unbilled, closed = first_unbilled_day(office), office.issued_periods()
    for day in sorted(days):
        known = settled_day(office, day)
        holders = {
            point: (member_id, holding)
            for point, member_id, holding in holdings
            if holding.first_day <= day <= holding.last_day
        }
        if known.ended if known is not None else not holders:
            continue
        stored = {
            member_id: energy
            for member_id in names
            if (energy := energies.get((member_id, day)) or energy_of(office, member_id, day))
        }
        assigned = assign_readings(stored, holders)
        tasks += plan_moves(day, stored, assigned)
        points = [point for point, row in needed if row.first_day <= day <= row.last_day]
        missing, stated = {}, bool(points) or not office.settings.has_contracts
        for point in points:
            member_id, _ = holders[point]
            readings = assigned.get(member_id, {}).get(point)
            if readings is None:
                missing[member_id] = names[member_id]
            elif not (readings.allocated_wh or readings.sold_wh):
                stated = False
        if missing:
            if awaits_files(office, day):
                waiting[day] = list(missing.values())
            continue
        if not office.is_shared(day):
            continue  # the node settles its slots
        period = office.settings.calendar.choose_open_period(day, closed)
        prices = _choose_prices(office, day, known, unbilled)
        fields = (MARKET, day.isoformat(), period, *prices, int(stated), 0)
        kind, body = Kind.SETTLE_DAY, SettleDay(*fields)
        if timed := _choose_windows(office, day, known, unbilled):
            kind, body = Kind.SETTLE_TIMED_DAY, SettleTimedDay(*fields, timed)
        tasks.append(Task(kind, body, None, f"settlement of {day}"))
    return Settling(tasks, waiting)


def awaits_files(office: Office, day: date) -> bool:
    """Return whether a day is billed from the grid operator's files rather than from devices."""
    if office.is_shared(day):
        return True
    terms = office.terms.on(day.isoformat())
    return terms.first_day <= day.isoformat() and terms.readings is ReadingSource.METERING_OPERATOR


def _choose_prices(
    office: Office, day: date, known: CommunityDay | None, unbilled: date
) -> tuple[int, int]:
    """Return the day's prices for consumers and for producers, in millionths per kWh.

    Args:
        known: the day, if it is settled.
        unbilled: the first day without documents.
    """
    prices = office.settings.prices
    # An invoiced day keeps its prices. So does a settled day before the first dated price.
    if known is not None and day < max(unbilled, prices.first_day):
        return _get_settled_prices(known)
    if not office.settings.has_own_prices(day):
        # The middle of the band, at which the market also shares a slot without trades.
        tariff = office.terms.terms[0].build_tariff(day.isoformat())
        middle = floor_divide(sum(price_limits(FeePayer.BUYER, tariff)), 2)
        return middle, middle
    return prices.on(day)


def _choose_windows(
    office: Office, day: date, known: CommunityDay | None, unbilled: date
) -> TimedPrices | None:
    """Return the day's prices by time of day; an invoiced day keeps those that it was billed at."""
    if known is not None and day < unbilled:
        return settled_windows(office, day)
    if not office.settings.has_own_prices(day):
        return None
    return plan_windows(office.settings.time_of_day, day, office.settings.zone)


def _get_settled_prices(day: CommunityDay) -> tuple[int, int]:
    return day.price_micro_per_kwh, day.paid_micro_per_kwh
