"""The questions about member tables that have undone earlier changes."""

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.members import reversals
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import LABELS
from gridpact.community.members.point_terms import FACTOR
from gridpact.community.question_types import Question
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from gridpact.community.database.replaced_values import ReplacedValue, Span
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

_LABELS = LABELS | {
    reversals.DAYS: Message("Days of participation"),
    FACTOR.name: LABELS["percent"],
}
_DIRECTIONS = {"consumption": Message("Consumption"), "generation": Message("Generation")}


def ask_about_reversals(office: Office, *subjects: str) -> Iterator[Question]:
    """Yield a question for each doubtful change by a table, or only for those of some subjects."""
    people = {person.id: person for person in read_people(office.folder)}
    for (member, subject), items in reversals.list_doubts(office.folder).items():
        if subject in subjects or not subjects:
            finding = _describe_reversal(people[member], items[-1])
            yield Question(reversals.name_question(items[-1]), finding, str(len(items)), member)


def check_restored_accounts(office: Office) -> list[Finding]:
    """Return the open questions that can change a bank file."""
    return [item.finding for item in ask_about_reversals(office, reversals.MANDATE, reversals.IBAN)]


def check_reversals(people: Sequence[Person], replaced: Iterable[ReplacedValue]) -> list[Finding]:
    """Return a finding for each question that a table with these members would raise."""
    by_id = {person.id: person for person in people}
    doubtful = (item for item in replaced if item.expected is not None)
    return [_describe_reversal(by_id[item.member], item) for item in doubtful]


def _describe_reversal(person: Person, item: ReplacedValue) -> Finding:
    old, new = item.expected or [], reversals.read_subjects(person)[item.subject]
    if item.subject == reversals.MANDATE and new:
        text = Message(
            "The member table brings back the mandate that {name} signed on {day}, which was "
            "ended or replaced. Unless it is still valid, import the latest table or remove it.",
            name=person.member.name,
            day=new[0].first_day,
        )
        return Finding("mandate_restored", Level.CONFIRM, text)
    points = {span.point for span in set(old) ^ set(new)}
    before, after = (
        join_messages("; ", *parts) if parts else Message("no entry")
        for side in (old, new)
        for parts in ([_describe_span(item.subject, s) for s in side if s.point in points],)
    )
    text = Message(
        "The member table may be outdated for {name} ({subject}). Before: {before}. In the table: "
        "{after}. If it is outdated, import the latest table or correct the member.",
        name=person.member.name,
        subject=join_messages(", ", _LABELS[item.subject], *sorted(points)),
        before=before,
        after=after,
    )
    return Finding("table_reverts_member", Level.CONFIRM, text)


def _describe_span(subject: str, span: Span) -> Message | str:
    text: Message | str
    if not isinstance(span.value, str):
        text = Message("{number} {unit}", number=Decimal(f"{span.value:g}"), unit="%")
    elif subject == reversals.DAYS:
        text = _DIRECTIONS[span.value]
    else:
        text = span.value or Message("no entry")
    if span.first_day > FIRST_DATE:
        text = Message("{status} from {day}", status=text, day=span.first_day)
    if span.last_day < LAST_DATE:
        return Message("{value} until {day}", value=text, day=span.last_day)
    return Message("{value} without a last day", value=text) if subject == reversals.DAYS else text
