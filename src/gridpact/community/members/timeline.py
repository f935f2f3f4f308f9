"""Entries of the timeline: values that the settings or the member table may leave undated.

A value without a date can mean the past or the future. So the office keeps the values that it last
accepted, and an undated change of one is not accepted until somebody names its first day.
Each module of `facts` lists its entries. Those of prices and tariffs are built here, because
proposals and members' terms depend on them.
"""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.timeline import Value, read_stored_tariffs, read_timeline
from gridpact.community.database.versions import read_version
from gridpact.community.members.directory import read_people
from gridpact.community.members.point_terms import PointTerm, lacks_first_day
from gridpact.community.tariffs.prices import GRID_SUBJECTS
from gridpact.community.tariffs.steps import TariffSteps, convert_tariffs, replace_days
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from gridpact.community.member_types import Holding, Person
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings


class Entry(NamedTuple):
    """One value of the timeline."""

    key: str
    subject: Message
    value: Value
    since: date | None
    """The first settled day that depends on it, if there is one."""
    has_gap: bool = False
    """Whether it has no value before its first date. Otherwise the first value applies earlier."""
    until: date = date.max
    """The last day that depends on it."""
    is_optional: bool = False
    """Whether 0 means the same as no value."""
    starts_empty: bool = False
    """Whether days were billed without it if the accepted timeline lacks it."""
    path: tuple[str, ...] = ()
    """Its place in the settings, if it is there."""
    member: str = ""
    """The id of its member, if it is in the member table."""
    fact: str = ""
    """The name under which a correction applies it."""
    question: str = ""
    """The key of the one question for all metering points, as a table may change hundreds."""
    likely_day: date | None = None
    """The day to propose if its first day is missing."""
    agreed: Value | None = None
    """The validators' value, if `value` is an edit that they have not agreed to."""

    @classmethod
    def from_setting(
        cls, path: tuple[str, ...], subject: Message, value: Value, since: date | None
    ) -> Entry:
        """Return the entry of a value in the settings."""
        return cls(".".join(path), subject, value, since, path=path)

    def get_accepted(self, timeline: Mapping[str, Value]) -> Value:
        """Return its value in the accepted timeline."""
        if self.agreed is not None:
            return self.agreed
        return timeline.get(self.key, {} if self.starts_empty and timeline else self.value)

    def get_value(self, value: Value, day: date) -> float | str | None:
        """Return what one of this entry's values says about a day."""
        if isinstance(value, int | float | str):
            return value or None if self.is_optional else value
        started = [first_day for first_day in value if first_day <= day]
        if not started and self.has_gap:
            return None
        return self.get_value(value[max(started, default=min(value))], day)

    def is_undated_change(self, timeline: Mapping[str, Value]) -> bool:
        """Return whether the value differs from the accepted one on days that it does not name."""
        accepted = self.get_accepted(timeline)
        if self.since is None or self.value == accepted:
            return False
        if self.question:
            return lacks_first_day(accepted, self.value, self.since, self.until)
        first_named = min(list_dates(self.value), default=date.max)
        if self.has_gap and not isinstance(self.value, int | float):
            return False
        return any(
            self.get_value(accepted, day) != self.get_value(self.value, day)
            for day in (self.since, *list_dates(accepted))
            if self.since <= day < first_named and day <= self.until
        )


def list_dates(value: Value) -> list[date]:
    """Return the first days of a value's steps; a plain value has none."""
    return [] if isinstance(value, int | float | str) else list(value)


def get_tariffs(office: Office) -> Mapping[str, TariffSteps]:
    """Return the prices at which the tariffs are billed, or would be by a plan."""
    if office.planned_tariffs is not None:
        return office.planned_tariffs
    inputs = office.settings, read_version(office.folder)
    latest = office.entries.results.get("billed_tariffs")
    if latest is None or latest[0] != inputs:
        latest = office.entries.results["billed_tariffs"] = inputs, _compute_tariffs(office)
    tariffs: Mapping[str, TariffSteps] = latest[1]
    return tariffs


def _compute_tariffs(office: Office) -> dict[str, TariffSteps]:
    """Return the settings' tariffs, without their undated changes and those of invoiced days."""
    accepted = read_timeline(office.folder)
    tariffs = convert_tariffs(office.settings.tariffs)
    for name, entry in list_tariff_entries(office).items():
        if accepted and entry.since:
            steps = tariffs.get(name, ())
            billed = read_stored_tariffs(office.folder).get(name, ())
            for period in office.issued_periods():
                steps = replace_days(steps, billed, *office.settings.days_of(period))
            tariffs[name] = billed if entry.is_undated_change(accepted) else steps
    return tariffs


def list_tariff_entries(office: Office) -> dict[str, Entry]:
    """Return by name the entry of each tariff that the settings or a member have."""
    settings = office.settings
    days = list(filter(settings.bills_own_prices, office.entries.days))
    people = (person for person in read_people(office.folder) if not person.is_forgotten)
    holdings = [item for person in people for item in person.member.holdings if item.tariff]
    entries = {}
    for name in dict.fromkeys([*settings.tariffs, *(item.tariff for item in holdings)]):
        since = find_since(days, find_start(item for item in holdings if item.tariff == name))
        subject = Message("Tariff “{name}”", name=name)
        entry = Entry.from_setting(
            ("tariffs", name), subject, settings.tariffs.get(name, {}), since
        )
        # Members have paid the common price for a tariff that the settings lacked.
        entries[name] = entry._replace(has_gap=True, starts_empty=True)
    return entries


def list_price_entries(office: Office) -> Iterator[Entry]:
    """Yield the entries of the common prices, and those of the time windows."""
    agreed = {item.key: item.value for item in _list_prices(office, office.billed_settings)}
    for entry in _list_prices(office, office.settings):
        is_unagreed = agreed.get(entry.key, entry.value) != entry.value
        yield entry._replace(agreed=agreed[entry.key]) if is_unagreed else entry


def _list_prices(office: Office, settings: Settings) -> Iterator[Entry]:
    prices = settings.prices
    days = list(filter(settings.bills_own_prices, office.entries.days))
    since = find_since(days)
    build = Entry.from_setting
    yield build(("prices", "shared"), Message("Price for consumers"), prices.shared, since)
    yield build(("prices", "delivered"), Message("Price for producers"), prices.delivered, since)
    for name, subject in GRID_SUBJECTS.items():
        entry = build(("prices", name), subject, getattr(prices, name), since)
        # The timeline of an earlier release has no grid prices, and then none were billed.
        yield entry._replace(has_gap=True, is_optional=True, starts_empty=True)
    for key, timed in settings.time_of_day.items():
        subject = Message("Price for producers in “{name}”", name=timed.label)
        since = find_since(days, min(timed.shared))
        yield build(("time_of_day", key, "delivered"), subject, timed.delivered, since)
        for name, label in GRID_SUBJECTS.items():
            subject = Message("{price} in “{name}”", price=label, name=timed.label)
            entry = build(("time_of_day", key, name), subject, getattr(timed, name), since)
            yield entry._replace(has_gap=True, is_optional=True)


def list_point_entries(
    term: PointTerm, person: Person, subject: Message, days: list[date]
) -> Iterator[Entry]:
    """Yield an entry for each of a member's metering points, given the days that use the term."""
    for key, rows in term.group_rows(person).items():
        yield Entry(
            key,
            subject,
            term.list_values(rows),
            find_since(days, rows[0].first_day),
            until=rows[-1].last_day,
            member=person.id,
            question=f"members.{term.name}",
        )


def find_first_invoiced_day(office: Office) -> date | None:
    """Return the first day of the earliest closed period, if there is one."""
    return min((office.settings.days_of(name)[0] for name in office.issued_periods()), default=None)


def find_start(holdings: Iterable[Holding]) -> date:
    """Return the first day of some holdings, or the latest date if there are none."""
    return min((holding.first_day for holding in holdings), default=date.max)


def find_since(days: list[date], start: date = FIRST_DATE) -> date | None:
    """Return the later of `start` and the first settled day, or None if it is after the last."""
    return max(days[0], start) if days and start <= days[-1] else None
