"""Recognition of member tables that undo earlier changes on which money depends.

A table has no date. It is doubted if it brings back a value that a change has replaced, or if it
loses a first day, a last day or a metering point.
"""

from datetime import date, timedelta
from typing import TYPE_CHECKING

from gridpact.community.database.answers import read_answers
from gridpact.community.database.connection import read_database
from gridpact.community.database.mandates import select_mandate_versions
from gridpact.community.database.replaced_values import ReplacedValue, Span, read_replaced_values
from gridpact.community.member_types import key_of
from gridpact.community.members.point_terms import (
    POINT_TERMS,
    drop_repeats,
    lacks_first_day,
    to_steps,
)
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Member, Person
    from gridpact.community.office import Office

DAYS, MANDATE, IBAN, STATUS, FEE_GROUP = "days", "mandate", "iban", "vat", "group"
"""The subjects, besides the names of `POINT_TERMS`."""
_DAY = timedelta(days=1)


def read_subjects(person: Person) -> dict[str, list[Span]]:
    """Return a member's values by subject, however its rows are ordered or divided."""
    member, mandate = person.member, person.member.mandate
    subjects = {
        DAYS: _list_days(member),
        MANDATE: [Span("", mandate.reference, mandate.signed)] if mandate else [],
        IBAN: [Span("", key_of(member.party.iban).upper())] if member.party.iban else [],
        STATUS: [Span("", name, day) for day, name in to_steps(member.vat_timeline).items()],
        FEE_GROUP: [Span("", name, day) for day, name in member.group_steps],
    }
    for term in POINT_TERMS:
        subjects[term.name] = [
            Span(key_of(rows[0].point).upper(), value, day)
            for _, rows in sorted(term.group_rows(person).items())
            for day, value in to_steps(drop_repeats(term.list_values(rows))).items()
        ]
    return subjects


def name_question(item: ReplacedValue) -> str:
    """Return the id of the question about a doubtful change."""
    return f"table:{item.subject}:{item.member}"


def list_doubts(folder: Path) -> dict[tuple[str, str], list[ReplacedValue]]:
    """Return the history of each member's subject whose latest change waits for an answer."""
    answers = read_answers(folder)
    return {
        key: items
        for key, items in read_replaced_values(folder).items()
        if items[-1].expected is not None
        # An answer covers a number of changes, so the same reversal is asked about again.
        if not (answer := answers.get(name_question(items[-1]))) or answer.value != str(len(items))
    }


def list_replaced_values(
    office: Office, known: Sequence[Person], people: Sequence[Person], *, is_table: bool
) -> list[ReplacedValue]:
    """Return the values that `people` replace. A form can end a doubt, but raises none."""
    stored = {person.id: person for person in known}
    changed = [person for person in people if stored.get(person.id, person) != person]
    if not changed:
        return []
    history, doubts = _History(office, people), list_doubts(office.folder)
    replaced = []
    for person in changed:
        before = read_subjects(stored[person.id])
        dated_later = set(_list_undated(office, stored[person.id], person))
        for subject, new in read_subjects(person).items():
            old, doubt = before[subject], doubts.get((person.id, subject))
            if old == new or (subject in dated_later and not doubt):
                continue
            expected = (doubt[-1].expected or []) if doubt else old
            is_checked = (is_table or doubt) and new != expected and subject not in dated_later
            is_doubtful = is_checked and history.is_reversal(person.id, subject, expected, new)
            replaced.append(
                ReplacedValue(person.id, subject, old, expected if is_doubtful else None)
            )
    return replaced


def list_changed_values(before: Sequence[Person], after: Sequence[Person]) -> list[ReplacedValue]:
    """Return the values that a deliberate change replaces, given the same members in both lists."""
    return [
        ReplacedValue(old.id, subject, value, None)
        for old, new in zip(before, after, strict=True)
        if old != new
        for subject, value in read_subjects(old).items()
        if value != read_subjects(new)[subject]
    ]


class _History:
    """The records with which a change of members is compared."""

    def __init__(self, office: Office, people: Sequence[Person]) -> None:
        self._replaced = read_replaced_values(office.folder)
        self._settled = list(office.entries.days)
        self._people = people
        with read_database(office.folder) as db:
            self._mandates = select_mandate_versions(db)

    def is_reversal(self, member: str, subject: str, old: list[Span], new: list[Span]) -> bool:
        if subject == DAYS and any(self._loses_days(span, new) for span in old):
            return True
        if subject == MANDATE and new:
            # A table may omit the reference, so the day of the signature identifies a mandate.
            signed = {version.mandate.signed for version in self._mandates.get(member, ())}
            if new[0].first_day in signed - {span.first_day for span in old}:
                return True
        return any(item.value == new for item in self._replaced.get((member, subject), ()))

    def _loses_days(self, old: Span, spans: list[Span]) -> bool:
        """Return whether a span loses its first or last day, or its first settled day a holder."""
        own = [span for span in spans if (span.point, span.value) == (old.point, old.value)]
        for new in own:
            lacks_last = new.first_day <= old.last_day < new.last_day == LAST_DATE
            lacks_first = FIRST_DATE == new.first_day < old.first_day <= new.last_day
            if lacks_last or (lacks_first and self._settled):
                return True
        day = next((day for day in self._settled if old.first_day <= day <= old.last_day), None)
        if day is None or any(span.first_day <= day for span in own):
            return False
        return not any(
            (span.point, span.value) == (old.point, old.value)
            and span.first_day <= day <= span.last_day
            for person in self._people
            for span in _list_days(person.member)
        )


def _list_undated(office: Office, old: Person, new: Person) -> Iterator[str]:
    """Yield the subjects that another question covers: that of a first day, or that of the days."""
    has_days = bool(office.entries.days)
    if has_days and not new.member.vat_steps:
        yield STATUS
    if isinstance(new.member.group_timeline, str) and office.issued_periods():
        yield FEE_GROUP
    for term in POINT_TERMS:
        before, after = (
            {key: term.list_values(rows) for key, rows in term.group_rows(person).items()}
            for person in (old, new)
        )
        undated = (lacks_first_day(before[key], after[key], FIRST_DATE, date.max) for key in after)
        if before.keys() != after.keys() or (has_days and any(undated)):
            yield term.name


def _list_days(member: Member) -> list[Span]:
    """Return the unbroken spans of days on which each point takes part in each direction."""
    spans: list[Span] = []
    for span in sorted(
        Span(key_of(row.point).upper(), direction, row.first_day, row.last_day)
        for row in member.holdings
        for direction, applies in (("consumption", row.takes), ("generation", row.gives))
        if applies
    ):
        if spans and spans[-1][:2] == span[:2] and spans[-1].last_day + _DAY == span.first_day:
            spans[-1] = spans[-1]._replace(last_day=span.last_day)
        else:
            spans.append(span)
    return spans
