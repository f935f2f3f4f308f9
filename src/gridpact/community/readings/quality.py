"""Reports on the grid operator's substitute and provisional values.

A substitute value is final although it was not measured. A provisional value will be replaced,
and so will a market's estimate for a missing file.
"""

from collections import defaultdict
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.terms import ledger_point_id
from gridpact.community.office import MARKET, SETTINGS
from gridpact.community.readings.estimates import is_placeholder
from gridpact.community.readings.gaps import find_market_estimates, spans_of
from gridpact.core.text.translation import DayRange, Message, join_names
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.days.types import DayEnergy, DayMarks, energy_key, marks_key, split_marks

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.ledger.days.types import MarkedEnergy


class Marks(NamedTuple):
    """Names of the members with substitute and with provisional values, by day."""

    substitute: dict[date, list[str]]
    provisional: dict[date, list[str]]

    def describe(self) -> Iterator[Message]:
        """Describe each span of days on which the same members have marked values."""
        for first, last, names in spans_of(self.substitute):
            yield Message(
                "{first} has the grid operator's substitute values for {names}.",
                "{count} days from {first} on have the grid operator's substitute values for "
                "{names}.",
                count=(last - first).days + 1,
                first=first,
                names=", ".join(names),
            )
        yield from self.describe_provisional()

    def describe_provisional(self) -> Iterator[Message]:
        """Describe each span of days on which the same members have provisional values."""
        for first, last, names in spans_of(self.provisional):
            yield Message(
                "{first} has provisional values for {names}.",
                "{count} days from {first} on have provisional values for {names}.",
                count=(last - first).days + 1,
                first=first,
                names=", ".join(names),
            )


def find_marks(
    office: Office,
    people: Sequence[Person],
    days: Sequence[date],
    pending: Mapping[tuple[str, date], MarkedEnergy] | None = None,
) -> Marks:
    """Find the members with marked values at a metering point that they held on that day.

    Args:
        pending: readings that are about to replace the stored ones, by member id and day.
    """
    substitute, provisional = defaultdict(list), defaultdict(list)
    for day in days:
        for person in people:
            marks = office.value(marks_key(person.id, MARKET, day.isoformat()), DayMarks)
            if pending and (person.id, day) in pending:
                _, marks = split_marks(pending[person.id, day])
            if marks is None or not marks.points:
                continue
            held = {
                ledger_point_id(office, holding.point)
                for holding in person.member.holdings
                if holding.first_day <= day <= holding.last_day
            }
            points = [point for point in marks.points if point.point in held]
            if any(point.substitute for point in points):
                substitute[day].append(person.member.name)
            if any(point.provisional for point in points):
                provisional[day].append(person.member.name)
    return Marks(dict(substitute), dict(provisional))


def describe_market_estimates(names: Mapping[date, list[str]]) -> Iterator[Message]:
    """Describe each span of days on which the market has estimated the same members."""
    for first, last, members in spans_of(names):
        yield Message(
            "{first} has no imported readings of {names}, only the market's estimates.",
            "{count} days from {first} on have no imported readings of {names}, only the "
            "market's estimates.",
            count=(last - first).days + 1,
            first=first,
            names=join_names(members),
        )


def describe_placeholders(
    office: Office, people: Sequence[Person], days: Sequence[date]
) -> Iterator[Message]:
    """Describe each span of days on which the same members' contracts bill nothing yet."""
    names = defaultdict(list)
    for day, person in product(days, people):
        energy = office.value(energy_key(person.id, MARKET, day.isoformat()), DayEnergy)
        if energy and any(map(is_placeholder, energy.points)):
            names[day].append(person.member.name)
    for first, last, members in spans_of(names):
        yield Message(
            "{days}: the contracts of {names} bill nothing for lack of readings. Import these "
            "within {limit} days of closing their month, and the next invoices bill the energy.",
            days=DayRange(first, last),
            names=", ".join(members),
            limit=office.settings.correction_days,
        )


def describe_preliminary(office: Office, people: Sequence[Person], period: str) -> list[Message]:
    """Describe a period's values that the grid operator's final ones will replace."""
    days = days_between(*office.settings.days_of(period))
    return [
        *find_marks(office, people, days).describe_provisional(),
        *describe_market_estimates(find_market_estimates(office, people, days)),
    ]


def explain_wait_for_final_values(
    office: Office, people: Sequence[Person], period: str
) -> list[Message]:
    """Return why a period must wait for final values and how to go on; empty if it need not."""
    if not office.settings.wait_for_final_values:
        return []
    reasons = describe_preliminary(office, people, period)
    remedy = Message(
        "Import the grid operator's definitive readings for these days, then close the period. To "
        "bill the provisional readings now and correct them on the next invoices, set "
        "wait_for_final_values = false in {file}.",
        file=SETTINGS,
    ).in_browser(
        Message(
            "Import the grid operator's definitive readings. To bill now and correct later, turn "
            "off “Bill only definitive readings” in the settings."
        )
    )
    remedies = [remedy]
    if office.settings.local_rules.lasting_provisional_values:
        text = Message(
            "Some grid operators mark every allocation as provisional, and never send a "
            "definitive one. If yours does, turn the setting off and leave it off."
        )
        remedies.append(text)
    return [*reasons, *remedies] if reasons else []


def describe_ignored(ignored: Mapping[date, list[str]]) -> Iterator[Message]:
    """Describe the days whose stored final values were kept in place of provisional ones."""
    for first, last, names in spans_of(ignored):
        yield Message(
            "{first} already has definitive readings for {names}; the provisional ones were "
            "ignored.",
            "{count} days from {first} on already have definitive readings for {names}; the "
            "provisional ones were ignored.",
            count=(last - first).days + 1,
            first=first,
            names=", ".join(names),
        )


def note_marks(substitute: int, provisional: int, total: int) -> Iterator[Message]:
    """Yield an invoice's notes, given its numbers of days with marked values and in total."""
    if substitute:
        yield Message(
            "On {days} of {total} days the readings include the grid operator's substitute values.",
            days=substitute,
            total=total,
        )
    if provisional:
        yield Message(
            "On {days} of {total} days the readings include the grid operator's provisional "
            "values. A later invoice or credit note corrects any difference.",
            days=provisional,
            total=total,
        )
