"""Members' metering points on days that have ended: as settled, as billed and as they are now."""

from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.ended_holdings import EndedHoldings, read_ended_holdings
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.member_types import key_of
from gridpact.community.members.terms import split_by_tariff
from gridpact.community.members.timeline import get_tariffs
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.community.billing.drafts import Kind
    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office

_DAY = timedelta(days=1)


class HeldPoint(NamedTuple):
    """A metering point with its tariff or its own price. Stored answers have these fields."""

    point: str
    tariff: str
    price_micro_per_kwh: int | None


_PointSides = tuple[tuple[HeldPoint, ...], tuple[HeldPoint, ...]]


def clip_holdings(
    holdings: Iterable[Holding], first_day: date = FIRST_DATE, last_day: date = LAST_DATE
) -> tuple[Holding, ...]:
    """Return the parts of some holdings from a first to a last day."""
    parts = (
        replace(h, first_day=max(h.first_day, first_day), last_day=min(h.last_day, last_day))
        for h in holdings
    )
    return tuple(part for part in parts if part.first_day <= part.last_day)


def select_held(holdings: Iterable[Holding], day: date) -> list[Holding]:
    """Return the holdings that include a day."""
    return [holding for holding in holdings if holding.first_day <= day <= holding.last_day]


def complete_record(
    office: Office, record: EndedHoldings | None, holdings: Sequence[Holding], last_day: date
) -> EndedHoldings:
    """Return a member's record, with its stored holdings for the days that have ended since."""
    record = record or EndedHoldings(FIRST_DATE - _DAY, (), ())
    parts, tariffs = clip_holdings(holdings, record.last_day + _DAY, last_day), get_tariffs(office)
    priced = (item for part in parts for item in split_by_tariff(part, tariffs))
    return EndedHoldings(last_day, (*record.settled, *priced), (*record.billed, *parts))


def plan_records(
    office: Office, known: Sequence[Person], people: Sequence[Person]
) -> dict[str, EndedHoldings]:
    """Return the records to store before `people` replace the `known` members."""
    if not (days := list_ended_days(office)):
        return {}
    stored, before = read_ended_holdings(office.folder), {p.id: p.member.holdings for p in known}
    return {
        person.id: complete_record(office, stored.get(person.id), old, days[-1])
        for person in people
        if (old := before.get(person.id, ())) != (new := person.member.holdings)
        and any(list_held_points(old, day) != list_held_points(new, day) for day in days)
    }


def compare_holdings(
    records: Mapping[str, EndedHoldings], people: Iterable[Person], days: Sequence[date]
) -> dict[str, dict[date, _PointSides]]:
    """Return the billed and the present metering points that differ, by member and ended day."""
    differences: dict[str, dict[date, _PointSides]] = {}
    present = {person.id: person.member.holdings for person in people if person.id in records}
    for day in days if present else ():
        billed = {member: select_held(records[member].billed, day) for member in present}
        # A point that nobody held has no bill lines, so nothing tells what it would owe.
        points = {key_of(holding.point) for holdings in billed.values() for holding in holdings}
        for member, holdings in present.items():
            own = [holding for holding in holdings if key_of(holding.point) in points]
            sides = list_held_points(billed[member], day), list_held_points(own, day)
            if day <= records[member].last_day and sides[0] != sides[1]:
                differences.setdefault(member, {})[day] = sides
    return differences


def adopt_holdings(
    record: EndedHoldings, holdings: Sequence[Holding], first_day: date, last_day: date
) -> EndedHoldings:
    """Return a record in which some days are billed by the present holdings."""
    billed = (
        *clip_holdings(record.billed, last_day=first_day - _DAY),
        *clip_holdings(holdings, first_day, min(last_day, record.last_day)),
        *clip_holdings(record.billed, last_day + _DAY),
    )
    return EndedHoldings(record.last_day, record.settled, billed)


def list_changed_kinds(old: Iterable[Holding], new: Iterable[Holding], day: date) -> set[Kind]:
    """Return the kinds of documents whose metering points differ on a day."""
    before, after = ({key_of(h.point): h for h in select_held(side, day)} for side in (old, new))
    moved = [(before | after)[point] for point in before.keys() ^ after.keys()]
    sides: dict[Kind, bool] = {
        "invoice": any(holding.takes for holding in moved),
        "self_billed": any(holding.gives for holding in moved),
    }
    return {kind for kind, differs in sides.items() if differs}


def list_held_points(holdings: Iterable[Holding], day: date) -> tuple[HeldPoint, ...]:
    """Return a day's metering points in order."""
    points = []
    for holding in select_held(holdings, day):
        price = holding.price_micro_per_kwh
        tariff = holding.tariff if price is None else ""
        points.append(HeldPoint(key_of(holding.point), tariff, price))
    return tuple(sorted(points, key=lambda p: (p.point, p.tariff, p.price_micro_per_kwh or 0)))
