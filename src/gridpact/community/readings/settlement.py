"""Settlement of days whose readings are complete, at the prices that apply to them."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.ledger_bills import choose_open_name
from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.members.contract_parties import restrict_to_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET, Task
from gridpact.community.readings.day_prices import PriceRule
from gridpact.community.readings.holders import assign_readings, plan_moves
from gridpact.ledger.days.types import SettleDay, SettleGridDay, SettleTimedDay
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.day_prices import DayPrices
    from gridpact.ledger.days.types import MarkedEnergy


class SettlementPlan(NamedTuple):
    """Transactions that settle days, and the days that cannot be settled yet."""

    tasks: list[Task]
    waiting: dict[date, list[str]]
    """Names of the members whose readings are missing, by day."""


def repriced_days(office: Office) -> list[date]:
    """Return the settled days whose common price has changed in the settings."""
    return PriceRule(office).list_repriced_days()


def plan_settlement(
    office: Office,
    people: Sequence[Person],
    days: Iterable[date],
    energies: Mapping[tuple[str, date], MarkedEnergy],
    prices: PriceRule | None = None,
) -> SettlementPlan:
    """Plan the settlement of days, after moving their readings to the metering points' holders.

    Args:
        energies: readings that are written just before these transactions, by member and day.
    """
    names = {person.id: person.member.name for person in people}
    holdings = [
        (ledger_point_id(office, holding.point), person.id, holding)
        for person in people
        for holding in person.member.holdings
    ]
    needed = [
        (ledger_point_id(office, holding.point), holding)
        for person in restrict_to_contracts(office, people)
        for holding in person.member.holdings
    ]
    tasks, waiting = [], {}
    prices, closed = prices or PriceRule(office), office.issued_periods()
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
        period = choose_open_name(office.entries, period)
        tasks.append(build_settlement(day, period, prices.choose(day), stated=stated))
    return SettlementPlan(tasks, waiting)


def build_settlement(day: date, period: str, prices: DayPrices, *, stated: bool) -> Task:
    """Return the transaction that settles a day, of the oldest type that has all its prices."""
    fields = (MARKET, day.isoformat(), period, prices.shared, prices.delivered, int(stated), 0)
    kind, body = Kind.SETTLE_DAY, SettleDay(*fields)
    if prices.grid:
        kind, body = Kind.SETTLE_GRID_DAY, SettleGridDay(*fields, prices.timed, prices.grid)
    elif prices.timed:
        kind, body = Kind.SETTLE_TIMED_DAY, SettleTimedDay(*fields, prices.timed)
    return Task(kind, body, None, f"settlement of {day}")


def awaits_files(office: Office, day: date) -> bool:
    """Return whether a day is billed from the grid operator's files rather than from devices."""
    if office.is_shared(day):
        return True
    terms = office.terms.on(day.isoformat())
    return terms.first_day <= day.isoformat() and terms.readings is ReadingSource.METERING_OPERATOR
