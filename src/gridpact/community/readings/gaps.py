"""Reports on missing readings and on metering points that are not active yet."""

from collections import defaultdict
from datetime import date, datetime, timedelta
from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.community.ledger_days import settled_day
from gridpact.community.members.contract_parties import restrict_to_contracts
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET
from gridpact.community.readings.settlement import awaits_files, plan_settlement
from gridpact.core.text.translation import Message, Plain
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.days.trading import traded_key
from gridpact.ledger.days.types import DayEnergy

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

_FIRST_YEAR = 2000


def days_with_readings(office: Office, new: Iterable[date] = ()) -> list[date]:
    """Return all days from the first one with readings to the last.

    Args:
        new: days of readings that are about to be written.
    """
    days = {*office.entries.list_days("energy"), *office.open_days()}
    if office.has_partners:  # A stolen key may have reported a day that is millennia away.
        last_year = datetime.fromtimestamp(office.now_s(), office.settings.zone).year + 1
        days = {day for day in days if _FIRST_YEAR <= day.year <= last_year}
    days.update(new)
    return days_between(min(days), max(days)) if days else []


def silent_days(office: Office, people: Sequence[Person], new: Collection[date] = ()) -> list[date]:
    """Return days without any readings, between days that have some.

    Args:
        new: days of readings that are about to be written.
    """
    read = {*office.entries.list_days("energy"), *new}
    people = restrict_to_contracts(office, people)
    holdings = [holding for person in people for holding in person.member.holdings]
    return [
        day
        for day in filter(office.settings.bills_day, days_with_readings(office, new))
        if day not in read
        and settled_day(office, day) is None
        and any(holding.first_day <= day <= holding.last_day for holding in holdings)
    ]


def waiting_days(
    office: Office, people: Sequence[Person], days: Sequence[date]
) -> Iterator[Message]:
    """Describe each span of these days that cannot be settled for lack of readings."""
    read, days = (
        set(office.entries.list_days("energy")),
        list(filter(office.settings.bills_day, days)),
    )
    waiting = plan_settlement(office, people, days, {}).waiting
    if (
        office.settings.is_trading
    ):  # days without members, or with readings from devices, need no file
        days = [day for day in days if day in waiting]
    silent = set(days) - read
    return describe_waiting({day: waiting.get(day, []) for day in days}, silent)


def find_market_estimates(
    office: Office, people: Sequence[Person], days: Iterable[date]
) -> dict[date, list[str]]:
    """Return, by day, the members whose file is missing, so that the market has estimated them."""
    points = [
        (person, item, ledger_point_id(office, item.point))
        for person in people
        for item in person.member.holdings
    ]
    by_day = {}
    for day in days:
        if office.is_shared(day) or not awaits_files(office, day):
            continue
        read = office.entries.summarize_day("energy", day, _list_points)
        names = {
            person.id: person.member.name
            for person, holding, point in points
            if point not in read
            and holding.first_day <= day <= holding.last_day
            and traded_key(person.id, MARKET, day.isoformat()) in office.entries
        }
        if names:
            by_day[day] = list(names.values())
    return by_day


def describe_waiting(
    names: Mapping[date, list[str]], silent: Collection[date] = ()
) -> Iterator[Message]:
    """Describe each span of days that lack readings of the same members, or if `silent` of all."""
    for count, days, members in _list_spans(names, silent):
        yield Message(
            "{days} waits for readings of {members}",
            "{days} wait for readings of {members}",
            count=count,
            days=days,
            members=members,
        )


def describe_estimated(
    names: Mapping[date, list[str]], silent: Collection[date]
) -> Iterator[Message]:
    """Describe each span of days on which the same members' readings are estimated."""
    for count, days, members in _list_spans(names, silent):
        yield Message(
            "{days} has estimated readings of {members}",
            "{days} have estimated readings of {members}",
            count=count,
            days=days,
            members=members,
        )


def describe_incomplete(names: Mapping[date, list[str]]) -> Iterator[Message]:
    """Describe each span of days for which only a part of the same members' readings is known."""
    for count, days, members in _list_spans(names, ()):
        yield Message(
            "{days} lacks some readings of {members}; the measured part is kept for a later import",
            "{days} lack some readings of {members}; the measured part is kept for a later import",
            count=count,
            days=days,
            members=members,
        )


def _list_spans(
    names: Mapping[date, list[str]], silent: Collection[date]
) -> Iterator[tuple[int, Message | Plain, Message | str]]:
    everyone = ["all members"]
    for first, last, own in spans_of(
        {day: everyone if day in silent else names[day] for day in names}
    ):
        members = (
            Message("all members", context="readings of") if own is everyone else ", ".join(own)
        )
        span = Message("{first} to {last}", context="period", first=Plain(first), last=Plain(last))
        yield (last - first).days + 1, span if last > first else Plain(first), members


def spans_of(waiting: Mapping[date, list[str]]) -> Iterator[tuple[date, date, list[str]]]:
    """Return first and last day of each span that lacks readings of the same members."""
    days = enumerate(sorted(waiting))
    for (_, names), run in groupby(
        days, lambda pair: (pair[1] - timedelta(days=pair[0]), waiting[pair[1]])
    ):
        (_, first), *others = run
        if names:
            yield first, others[-1][1] if others else first, names


def not_yet_active(people: Sequence[Person]) -> Iterator[str]:
    """List the metering points that await the member's consent or the grid operator's answer."""
    waiting: defaultdict[str, list[str]] = defaultdict(list)
    for person in people:
        for holding in person.member.outside:
            waiting[holding.state].append(f"{person.member.name}, {holding.point}")
    waiting.pop("refused", None)
    yield from (f"{state}: {'; '.join(points)}" for state, points in sorted(waiting.items()))


def unread_points(office: Office, people: Sequence[Person]) -> list[str]:
    """List metering points without any reading on days on which others have some."""
    days = list(filter(office.settings.bills_day, office.entries.list_days("energy")))
    points = set().union(
        *(office.entries.summarize_day("energy", day, _list_points) for day in days)
    )
    return [
        f"{person.member.name}, {holding.point}"
        for person in restrict_to_contracts(office, people)
        for holding in person.member.holdings
        if ledger_point_id(office, holding.point) not in points
        and any(holding.first_day <= day <= holding.last_day for day in days)
    ]


def _list_points(energies: Mapping[str, DayEnergy]) -> set[str]:
    return {readings.point for energy in energies.values() for readings in energy.points}
