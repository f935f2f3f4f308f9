"""The action that gives a changed value its first day."""

from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.actions.billing.accepted_timeline import accept_values
from gridpact.community.actions.members.registration.editing import plan_refresh
from gridpact.community.actions.members.registration.update import apply_update
from gridpact.community.actions.settings.settings_file import (
    SettingsText,
    check_settings,
    edit_settings,
    read_settings_text,
    save_settings,
)
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.database.answers import Answer, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.facts.kinds import get_kind
from gridpact.community.facts.timeline import get_timeline
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.governance.price_checks import check_agreed_prices
from gridpact.community.members.directory import read_people, write_people
from gridpact.community.members.point_terms import drop_repeats
from gridpact.community.members.reversals import list_changed_values
from gridpact.community.members.timeline import list_dates
from gridpact.community.value_checks import check_year
from gridpact.community.views.corrections.questions import list_timeline_questions
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.actions.members.registration.update import Update
    from gridpact.community.member_types import Person
    from gridpact.community.members.timeline import Entry
    from gridpact.community.office import Office


class DatedValue(NamedTuple):
    """The settings or the members once a value has its first day."""

    settings: SettingsText | None = None
    people: Sequence[Person] = ()
    """The members with a dated VAT status or fee group."""
    update: Update | None = None
    """The change of the members whose rows are divided."""


@dataclass(frozen=True)
class SetFirstDay(Action[DatedValue, None]):
    """Set the first day of a value that was changed without a date."""

    key: str
    """A key of the settings such as `prices.shared`, or `vat:ID`, `group:ID`, `members.price`."""
    day: date
    name = "first-day"
    finishes_first = True
    title = Message("Entering the first day of a value")

    def plan(self, office: Office, today: date) -> Plan[DatedValue]:
        """Write the accepted value before the day, and the new one from it."""
        undated = get_timeline(office).undated
        if (entry := undated.get(self.key)) is None:
            text = Message(
                "No first day is missing for {key}. To change one, edit its date in the settings "
                "or in the member's details.",
                key=self.key,
            )
            raise build_stop("question_not_open", [Problem("", text)])
        if fault := check_year(self.day.year):
            raise InputError([Problem("day", fault)])
        digest = compute_digest(entry.value)
        if entry.question:
            return self._plan_rows(office, digest)
        if entry.member:
            steps = {day: str(name or "") for day, name in self._list_steps(office, entry).items()}
            steps[FIRST_DATE] = steps.pop(min(steps))
            change = get_kind(entry.fact).date_member
            people = [
                replace(p, member=change(p.member, steps)) if p.id == entry.member else p
                for p in read_people(office.folder)
            ]
            return Plan(DatedValue(people=people), (), digest, entry.member, needs_key=False)
        try:
            settings = self._edit(office, [entry])
        except InputError:
            # Both prices may have changed, and one alone would cross the other's earlier value.
            settings = self._edit(office, [e for e in undated.values() if e.fact == entry.fact])
        return Plan(DatedValue(settings), (), digest)

    def apply(self, session: Session, preview: DatedValue) -> ActionOutcome[None]:
        """Store the dates, and settle the unbilled days that get another price."""
        office = session.office
        kind = get_kind(get_timeline(office).undated[self.key].fact)
        if preview.settings:
            save_settings(office, preview.settings, session.key, session.progress)
        elif preview.update:
            self._save_rows(session, preview.update)
        else:
            self._save_status(office, preview.people)
        findings = [question.finding for question in list_timeline_questions(office)]
        findings += check_agreed_prices(office)
        summary = Message("The new value holds from {day}.", day=self.day)
        return ActionOutcome(None, summary, [*kind.check_dated(office), *findings])

    def _plan_rows(self, office: Office, digest: str) -> Plan[DatedValue]:
        timeline = get_timeline(office)
        earlier = {key: (timeline.values[key], self.day) for key in timeline.rows[self.key]}
        kind = get_kind(timeline.undated[self.key].fact)
        known = read_people(office.folder)
        people = [kind.date_rows(person, earlier) for person in known]
        update = plan_refresh(office, people)
        # Only the answer gives up the accepted values. From now on, a table with them is older.
        accepted = {key: (value, date.max) for key, (value, _) in earlier.items()}
        before = [kind.date_rows(person, accepted) for person in known]
        update = update._replace(replaced=[*list_changed_values(before, people), *update.replaced])
        findings = list_findings("correction", Level.NOTE, (c.describe() for c in update.changes))
        if findings:
            text = Message("These amounts offset those that were shown when the value was entered.")
            findings.append(Finding("correction", Level.NOTE, text))
        return Plan(DatedValue(update=update), findings, digest)

    def _save_rows(self, session: Session, update: Update) -> None:
        office, day = session.office, self.day.isoformat()
        answers = [
            Answer(key, e.member, str(drop_repeats(e.value)), day, session.author, session.today)
            for key, e in get_timeline(office).rows[self.key].items()
        ]
        apply_update(office, update, session.key)
        accept_values(office, get_timeline(office).rows.get(self.key, {}).values())
        with write_database(office.folder) as db:
            insert_answers(db, answers)

    def _save_status(self, office: Office, people: Sequence[Person]) -> None:
        write_people(office.folder, people)
        # A status that has always held has no dates, and would be asked about again.
        accept_values(
            office, (e for e in get_timeline(office).undated.values() if e.key == self.key)
        )

    def _edit(self, office: Office, entries: list[Entry]) -> SettingsText:
        stored = read_settings_text(office.folder)
        changes = {entry.path: self._list_steps(office, entry) for entry in entries}
        edited = SettingsText(edit_settings(stored.text, changes), stored.version)
        check_settings(office, edited)
        return edited

    def _list_steps(self, office: Office, entry: Entry) -> dict[date, float | str]:
        settings, accepted = office.settings, get_timeline(office).values[entry.key]
        periods = {settings.period(min(office.entries.days)), *office.issued_periods()}
        start = min(settings.days_of(period)[0] for period in periods)
        earlier = [day for day in list_dates(accepted) if day < self.day] or [start]
        old = {day: entry.get_value(accepted, day) for day in earlier if day < self.day}
        later = [day for day in sorted(list_dates(entry.value))[1:] if day > self.day]
        new = {day: entry.get_value(entry.value, day) for day in later}
        new[self.day] = entry.get_value(entry.value, FIRST_DATE)
        if all(value is None for value in old.values()):  # There was no such fee or tariff.
            old = {}
        return {day: value or 0 for day, value in (old | new).items()}
