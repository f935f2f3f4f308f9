"""The timeline: every price, fee and VAT status that the settings or the members may leave undated.

A value without a date can mean the past or the future. So the office keeps the values that it last
accepted, and an undated change of one is not accepted until somebody names its first day.
"""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.period_facts import FEES, GROUP, MEMBER, PRICES, TARIFF, VAT
from gridpact.community.database.timeline import Value, read_stored_tariffs, read_timeline
from gridpact.community.database.versions import read_version
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.own_prices import group_rows, list_prices
from gridpact.community.tariffs.steps import TariffSteps, convert_tariffs, replace_days
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from gridpact.community.member_types import Holding
    from gridpact.community.office import Office

OWN_PRICES = "members.price"
"""The key under which the first day of members' own prices and tariff names is asked for."""
GRID_SUBJECTS = {
    "grid_import": Message("Price for energy from the grid"),
    "grid_export": Message("Price for energy fed into the grid"),
}


class Entry(NamedTuple):
    """One value of the timeline."""

    key: str
    path: tuple[str, ...]
    """Its place in the settings; empty for a member's VAT status, fee group or price."""
    fact: str
    """The name under which a correction applies it."""
    subject: Message
    value: Value
    since: date | None
    """The first settled day that depends on it, if there is one."""
    has_gap: bool = False
    """Whether it has no value before its first date. Otherwise the first value applies earlier."""
    until: date = date.max
    """The last day that depends on it."""

    def get_value(self, value: Value, day: date) -> float | str | None:
        """Return what one of this entry's values says about a day."""
        if isinstance(value, int | float | str):
            is_optional = self.has_gap and not self.fact.startswith(TARIFF)
            return value or None if is_optional else value
        started = [first_day for first_day in value if first_day <= day]
        if not started and self.has_gap:
            return None
        return self.get_value(value[max(started, default=min(value))], day)

    def is_undated_change(self, accepted: Value) -> bool:
        """Return whether the value differs from the accepted one on days that it does not name."""
        if self.since is None or self.value == accepted:
            return False
        first_named = min(list_dates(self.value), default=date.max)
        if self.has_gap and not isinstance(self.value, int | float):
            return False
        return any(
            self.get_value(accepted, day) != self.get_value(self.value, day)
            for day in (self.since, *list_dates(accepted))
            if self.since <= day < first_named and day <= self.until
        )


class Timeline(NamedTuple):
    """The settings and the members, compared with the accepted timeline."""

    values: dict[str, Value]
    """The values that are accepted, or will be with the next change."""
    undated: dict[str, Entry]
    """The entries whose first day is missing, by key."""
    tariffs: dict[str, TariffSteps]
    """The prices at which the tariffs are billed."""
    own_prices: dict[str, Entry]
    """Members' prices whose first day is missing. `OWN_PRICES` stands for them in `undated`."""


def list_dates(value: Value) -> list[date]:
    """Return the first days of a value's steps; a plain value has none."""
    return [] if isinstance(value, int | float | str) else list(value)


def get_timeline(office: Office) -> Timeline:
    """Return the timeline of the present settings and members."""
    inputs = office.settings, read_version(office.folder)
    latest = office.entries.results.get("timeline")
    if latest is None or latest[0] != inputs:
        latest = office.entries.results["timeline"] = inputs, _compare(office)
    timeline: Timeline = latest[1]
    return timeline


def get_tariffs(office: Office) -> Mapping[str, TariffSteps]:
    """Return the prices at which the tariffs are billed, or would be by a plan."""
    planned = office.planned_tariffs
    return get_timeline(office).tariffs if planned is None else planned


def _compare(office: Office) -> Timeline:
    accepted, stored = read_timeline(office.folder), read_stored_tariffs(office.folder)
    timeline = Timeline({}, {}, convert_tariffs(office.settings.tariffs), {})
    periods = list(map(office.settings.days_of, office.issued_periods()))
    for entry in _list_entries(office):
        is_tariff = entry.fact.startswith(TARIFF)
        # Members have paid the common price for a tariff that the settings lacked.
        # The timeline of an earlier release has no grid prices, and then none were billed.
        is_new = is_tariff or (entry.path[:1] == ("prices",) and entry.path[-1] in GRID_SUBJECTS)
        old = accepted.get(entry.key, {} if is_new and accepted else entry.value)
        undated = timeline.own_prices if entry.fact.startswith(MEMBER) else timeline.undated
        if entry.is_undated_change(old):
            undated[entry.key] = entry
        timeline.values[entry.key] = old if entry.key in undated else entry.value
        if is_tariff and accepted and entry.since:
            name = entry.path[-1]
            steps, billed = timeline.tariffs.get(name, ()), stored.get(name, ())
            for first_day, last_day in periods:
                steps = replace_days(steps, billed, first_day, last_day)
            timeline.tariffs[name] = billed if entry.key in timeline.undated else steps
    if timeline.own_prices:  # A table may change hundreds at once, which is one question.
        first, *others = timeline.own_prices.values()
        more = Message(
            "and of {count} other point", "and of {count} other points", count=len(others)
        )
        subject = join_messages(", ", first.subject, more if others else "")
        timeline.undated[OWN_PRICES] = first._replace(key=OWN_PRICES, subject=subject)
        timeline.values[OWN_PRICES] = timeline.values[first.key]
    return timeline


def _list_entries(office: Office) -> Iterator[Entry]:
    settings, days = office.settings, list(office.entries.days)
    priced = list(filter(settings.bills_own_prices, days))
    people = [person for person in read_people(office.folder) if not person.is_forgotten]

    def build(
        path: tuple[str, ...], fact: str, subject: Message, value: Value, since: date | None
    ) -> Entry:
        has_gap = fact == FEES or fact.startswith(TARIFF) or path[-1] in GRID_SUBJECTS
        return Entry(".".join(path), path, fact, subject, value, since, has_gap)

    prices, first_day, first_priced = settings.prices, _find_first(days), _find_first(priced)
    subject = Message("Price for consumers")
    yield build(("prices", "shared"), PRICES, subject, prices.shared, first_priced)
    subject = Message("Price for producers")
    yield build(("prices", "delivered"), PRICES, subject, prices.delivered, first_priced)
    for name, subject in GRID_SUBJECTS.items():
        yield build(("prices", name), PRICES, subject, getattr(prices, name), first_priced)
    for key, timed in settings.time_of_day.items():
        subject = Message("Price for producers in “{name}”", name=timed.label)
        since = _find_first(priced, min(timed.shared))
        yield build(("time_of_day", key, "delivered"), PRICES, subject, timed.delivered, since)
        for name, label in GRID_SUBJECTS.items():
            subject = Message("{price} in “{name}”", price=label, name=timed.label)
            yield build(("time_of_day", key, name), PRICES, subject, getattr(timed, name), since)
    subject = Message("Monthly fee")
    yield build(("prices", "fee_per_month"), FEES, subject, prices.fee_per_month, first_day)
    yield build(("vat",), VAT, Message("VAT of the community"), settings.vat, first_day)
    holdings = [item for person in people for item in person.member.holdings if item.tariff]
    for name in dict.fromkeys([*settings.tariffs, *(item.tariff for item in holdings)]):
        since = _find_first(priced, _find_start(item for item in holdings if item.tariff == name))
        subject, price = Message("Tariff “{name}”", name=name), settings.tariffs.get(name, {})
        yield build(("tariffs", name), f"{TARIFF}{name}", subject, price, since)
    group_fees = [min(fee.amount) for fee in settings.fees.values() if fee.group]
    # No group is on the ledger, so it needs a first day only once a fee for a group is invoiced.
    invoiced = sorted(day for name in office.issued_periods() for day in settings.days_of(name))
    for person in people if group_fees else ():
        member, key = person.member, f"{GROUP}{person.id}"
        since = _find_first(invoiced, max(min(group_fees), _find_start(member.holdings)))
        subject = Message("Fee group of {name}", name=member.name)
        yield Entry(key, (), key, subject, member.group_timeline, since)
    for person in people:
        member, key = person.member, f"{VAT}:{person.id}"
        # A buyer's status matters only for the reverse charge, which sharing does not have.
        start = _find_start(h for h in member.holdings if h.gives or not priced)
        subject = Message("VAT of {name}", name=member.name)
        yield Entry(key, (), key, subject, member.vat_timeline, _find_first(days, start))
        subject, fact = Message("Price of {name}", name=member.name), f"{MEMBER}{person.id}"
        for key, rows in group_rows(person).items():
            since = _find_first(priced, rows[0].first_day)
            yield Entry(key, (), fact, subject, list_prices(rows), since, until=rows[-1].last_day)


def _find_start(holdings: Iterable[Holding]) -> date:
    return min((holding.first_day for holding in holdings), default=date.max)


def _find_first(days: list[date], start: date = FIRST_DATE) -> date | None:
    """Return the later of `start` and the first settled day, or None if it is after the last."""
    return max(days[0], start) if days and start <= days[-1] else None
