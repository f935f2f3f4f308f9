"""Find the days that can be settled, and the members whose readings the others lack."""

from __future__ import annotations

from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.ledger_days import energy_of, settled_day
from gridpact.community.membership.terms import terms_of
from gridpact.community.office import MARKET, Task
from gridpact.energy.tables.calendar import FIRST_DATE
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.sharing.days.types import SettleDay, midnight_s

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.community.membership.types import Person
    from gridpact.community.office import Office
    from gridpact.markets.sharing.days.types import CommunityDay, DayEnergy


class Settling(NamedTuple):
    """Settlements to write, and days that cannot be settled yet."""

    tasks: list[Task]
    waiting: dict[date, list[str]]
    """Members without readings, by day."""


def first_unbilled_day(office: Office) -> date:
    """Return the day after the last billing period with documents; the first of all without any."""
    ends = [office.settings.days_of(period)[1] for period in office.issued_periods()]
    return max(ends) + timedelta(days=1) if ends else FIRST_DATE


def repriced_days(office: Office) -> list[date]:
    """Return the settled days for which the settings have another price by now."""
    unbilled = first_unbilled_day(office)
    known = ((day, settled_day(office, day)) for day in office.open_days())
    return [
        day
        for day, one in known
        if one is not None and _prices(office, day, one, unbilled) != _prices_known(one)
    ]


def settling(
    office: Office,
    people: Sequence[Person],
    days: Iterable[date],
    energies: Mapping[tuple[str, date], DayEnergy],
) -> Settling:
    """Return the settlements of days for which all readings are there.

    Args:
        energies: that are about to be written, by member and day.
    """
    terms = {one.id: terms_of(one, office.settings) for one in people}
    tasks, waiting = [], {}
    unbilled = first_unbilled_day(office)
    for day in sorted(days):
        known = settled_day(office, day)
        if known is not None and known.ended:
            continue
        at_s = midnight_s(day.isoformat())
        missing, stated = [], True
        for one in people:
            held = energies.get((one.id, day)) or energy_of(office, one.id, day)
            seen = {each.point: each for each in held.points} if held is not None else {}
            wanted = [
                each.meter
                for each in terms[one.id].participations
                if each.since_s <= at_s < each.until_s
            ]
            if any(point not in seen for point in wanted):
                missing.append(one.member.name)
            stated &= all(
                bool(seen[point].allocated_wh or seen[point].sold_wh)
                for point in wanted
                if point in seen
            )
        if missing:
            waiting[day] = missing
            continue
        period = office.settings.period(max(day, unbilled))  # lines go on documents to come
        prices = _prices(office, day, known, unbilled)
        body = SettleDay(MARKET, day.isoformat(), period, *prices, int(stated), 0)
        tasks.append(Task(Kind.SETTLE_DAY, body, None, f"settlement of {day}"))
    return Settling(tasks, waiting)


def _prices(
    office: Office, day: date, known: CommunityDay | None, unbilled: date
) -> tuple[int, int]:
    """Return what members pay and get on a day, per kWh.

    Args:
        known: the day, if it is settled.
        unbilled: the first day without documents.
    """
    prices = office.settings.prices
    # Members know the price of a day from its document. Before the first day that the settings
    # name, a price is that of the time at which a day was settled.
    if known is not None and day < max(unbilled, prices.first_day):
        return _prices_known(known)
    return prices.on(day)


def _prices_known(day: CommunityDay) -> tuple[int, int]:
    return day.price_micro_per_kwh, day.paid_micro_per_kwh
