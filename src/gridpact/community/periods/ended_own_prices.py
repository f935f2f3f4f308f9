"""Changes of members' own prices and tariffs that reach days which have ended."""

from __future__ import annotations

from collections import defaultdict
from functools import partial
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.ledger_days import list_ended_days
from gridpact.community.membership.changes import describe_unapplied_change
from gridpact.community.membership.enrolment import read_terms
from gridpact.community.membership.terms import ledger_point_id, terms_of
from gridpact.community.periods.ended_prices import EndedBills, list_common_prices
from gridpact.community.readings.day_prices import get_settled_prices
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.days.types import midnight_s
from gridpact.markets.sharing.rules import has_supply_contracts

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.community.periods.ended_prices import BilledPrice
    from gridpact.ledger.days.types import Membership


class _PointPrices(NamedTuple):
    """A metering point's own price on a day, before and after a change; None is the common one."""

    holding: Holding
    old: int | None
    new: int | None


def warn_about_ended_prices(office: Office, people: Sequence[Person]) -> Iterator[Message]:
    """Name the ended days that members' new prices miss, and the manual rows for each period."""
    changes = [(person, days) for person in people if (days := _compare_prices(office, person))]
    if not changes or has_supply_contracts(office.market):  # Each contract has its own price.
        return
    with office.ledger() as store:
        bills = EndedBills(store, office)
        for person, days in changes:
            yield describe_unapplied_change(person.member.name, list(days))
            reprice = partial(_reprice, office, days)
            for period, group in groupby(days, office.settings.period):
                for amount in bills.compare(person, period, set(group), reprice):
                    # Going back to the billed price makes earlier manual rows wrong.
                    if amount.net_cents != 0 or amount.entered_cents:
                        yield join_messages(", ", period, amount.describe(office.settings.currency))


def _compare_prices(office: Office, person: Person) -> dict[date, list[_PointPrices]]:
    """Return the prices of all of a member's points, on the ended days on which one changes."""
    # Only the ledger still has the former price of a tariff that was edited in the settings.
    old, new = read_terms(office, person), terms_of(person, office)
    if old is None or set(old.prices) == set(new.prices):
        return {}
    days = defaultdict(list)
    for day in filter(office.settings.has_own_prices, list_ended_days(office)):
        time_s = midnight_s(day.isoformat())
        held = {term.meter for term in old.participations if term.since_s <= time_s < term.until_s}
        for holding in person.member.holdings:
            point = ledger_point_id(office, holding.point)
            if point in held and holding.first_day <= day <= holding.last_day:
                prices = _find_price(old, point, time_s), _find_price(new, point, time_s)
                days[day].append(_PointPrices(holding, *prices))
    return {day: points for day, points in days.items() if any(p.old != p.new for p in points)}


def _find_price(terms: Membership, point: str, time_s: int) -> int | None:
    for term in terms.prices:
        if term.point == point and term.since_s <= time_s < term.until_s:
            return term.price_micro_per_kwh
    return None


def _reprice(
    office: Office, days: Mapping[date, list[_PointPrices]], billed: BilledPrice
) -> int | None:
    """Return the right price for billed energy, or None if it would get several prices."""
    points = [
        p for p in days[billed.day] if (p.holding.gives if billed.is_sale else p.holding.takes)
    ]
    settled = get_settled_prices(office, billed.day)
    if settled is None or all(point.old == point.new for point in points):
        return billed.price
    common = list_common_prices(settled, is_sale=billed.is_sale)
    # Bill lines name no metering point, so only the old price tells whose energy they have. It
    # does not after an earlier change that missed these days too.
    if all(p.old in billed.period_prices for p in points if p.old is not None):
        points = [
            point
            for point in points
            if (point.old is None and billed.price == common.get(billed.window))
            or (point.old == billed.price and not billed.window)
        ] or points
    if settled.timed and any(point.new is None and point.old is not None for point in points):
        return None  # Energy at an own price is not divided by time of day.
    prices = {common.get(billed.window) if point.new is None else point.new for point in points}
    return prices.pop() if len(prices) == 1 else None
