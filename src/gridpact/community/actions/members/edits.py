"""Actions on members: the member table, single edits, applications and erasure."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from pathlib import Path

from gridpact.community.actions.billing.accepted_timeline import accept_values
from gridpact.community.actions.billing.changed_amounts import note_further_corrections
from gridpact.community.actions.members.erasure import Erasure, forget
from gridpact.community.actions.members.registration.admission import (
    approve_application,
    plan_approval,
    reject_application,
)
from gridpact.community.actions.members.registration.editing import Edit, plan_edit
from gridpact.community.actions.members.registration.update import Update, apply_update, update_of
from gridpact.community.actions.types import (
    Action,
    ActionOutcome,
    DirectAction,
    Plan,
    Session,
    compute_digest,
)
from gridpact.community.banking.sepa_rules import explain_reused_reference
from gridpact.community.database.connection import write_database
from gridpact.community.database.doubtful_columns import save_doubtful_columns
from gridpact.community.eda.events import OPEN_END
from gridpact.community.facts.timeline import list_undated_entries
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.member_types import Member, Person
from gridpact.community.members.applications import find_application, set_accepting
from gridpact.community.members.changes import DIRECTION_ADDED, describe_billing
from gridpact.community.members.directory import find_person, read_people
from gridpact.community.members.fields import (
    GROUP_FROM,
    LABELS,
    PRICE_FROM,
    VAT_FROM,
    Fields,
    format_member,
)
from gridpact.community.members.keys import key_changes
from gridpact.community.members.mandates import read_debited_mandates, reuses_reference
from gridpact.community.members.membership_gaps import find_membership_gaps
from gridpact.community.members.payee_checks import check_new_accounts, check_new_names
from gridpact.community.members.rows import VALUE_GUESSED
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.tariffs.plausibility import check_end, check_start
from gridpact.community.value_checks import ask_about_cents
from gridpact.community.views.backups.office_copy import list_unerased_folders
from gridpact.community.views.corrections.questions import list_timeline_questions
from gridpact.community.views.members.change_requests import check_reverted_requests
from gridpact.community.views.members.erasure import check_erasure, describe_erasures
from gridpact.community.views.members.questions import ask_about_column, ask_about_terms
from gridpact.community.views.members.shared_ibans import ask_about_shared_ibans
from gridpact.community.views.members.table_questions import check_reversals
from gridpact.community.views.questions import apply_answers, is_answered, select_open
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, join_messages, verbatim


def compute_version(office: Office, people: Iterable[Person]) -> str:
    """Return a digest of members' data, by which a form notices that they changed meanwhile."""
    members = list(people)
    sites = get_mode(office).read_sites(members)
    return compute_digest([format_member(person.member, sites[person.id]) for person in members])


@dataclass(frozen=True)
class ImportMembers(Action[Update, None]):
    """Read a member table: register new members, update others, and settle affected days."""

    table: Path
    columns: Mapping[str, str] = field(default_factory=dict)
    """The field that a column holds, or `ignore`, by the column's name."""
    name = "members"
    title = Message("Importing the member table")
    outdated = Message(
        "Members were changed after the preview, and the table could undo that. "
        "Check the preview again."
    )

    def plan(self, office: Office, today: date) -> Plan[Update]:
        """Compare the table with the stored members."""
        update = update_of(office, self.table, self.columns)
        doubts = [
            q for q in update.questions if not is_answered(office, ask_about_column(office, q))
        ]
        update = update._replace(questions=doubts)
        version = compute_version(office, read_people(office.folder))
        digest = compute_digest((version, update.joined, update.changed))
        reverted = [
            *check_reverted_requests(office, update.people),
            *check_reversals(update.people, update.replaced),
        ]
        texts = (
            Message("The change of the key of {name} is continued.", name=person.member.name)
            for person in update.people
            if key_changes(office, [person])
        )
        keys = list_findings("key_change_continued", Level.NOTE, texts)
        findings = [*reverted, *_check_table(office, update)]
        findings += [*_check_update(office, update, today), *keys]
        return Plan(update, findings, digest)

    def apply(self, session: Session, preview: Update) -> ActionOutcome[None]:
        """Store the members."""
        apply_update(session.office, preview, session.key)
        if preview.mapping:
            with write_database(session.office.folder) as db:
                fields = {item.column: item.field for item in preview.questions}
                save_doubtful_columns(db, preview.mapping.header, fields)
        summary = Message(
            "The member table was imported: {joined} new, {changed} changed.",
            joined=len(preview.joined),
            changed=len(preview.changed),
        )
        if not (preview.joined or preview.changed):
            return ActionOutcome(None, summary)
        mode = get_mode(session.office)
        level = session.office.settings.get_warning_level("supplier_duties")
        duties = list_findings("supplier_duties", level, mode.warn_about_duties())
        asked = (item.finding for item in list_timeline_questions(session.office))
        lasting = apply_answers(session.office, [*duties, *mode.check_prices()])
        return ActionOutcome(None, summary, [*asked, *lasting])


@dataclass(frozen=True)
class EditMember(Action[Edit, Person]):
    """Add a member, or replace the fields of one."""

    fields: Fields
    member_id: str = ""
    version: str | None = None
    """The `compute_version` of the member from which the fields were filled, if it is known."""
    name = "edit-member"

    @property
    def title(self) -> Message:
        return Message("Changing a member") if self.member_id else Message("Adding a member")

    def plan(self, office: Office, today: date) -> Plan[Edit]:
        """Check the fields, and that nobody else has changed the member meanwhile."""
        edit = plan_edit(office, self.fields, self.member_id)
        if self.member_id and self.version is not None and edit.update.changed:
            stored = (item for item in read_people(office.folder) if item.id == self.member_id)
            if compute_version(office, stored) != self.version:
                text = Message(
                    "This member was changed after you opened the form. Open it again, and repeat "
                    "your change."
                )
                raise InputError([Problem("", text)])
        return Plan(edit, _check_update(office, edit.update, today), member=edit.person.id)

    def apply(self, session: Session, preview: Edit) -> ActionOutcome[Person]:
        """Store the member."""
        office = session.office
        before = _read_fields(office, self.member_id)
        undated = list_undated_entries(office)
        apply_update(office, preview.update, session.key)
        if any(name.startswith((GROUP_FROM, PRICE_FROM, VAT_FROM)) for name in self.fields):
            # A value from the member's first day has no date, although the form has asked for one.
            accept_values(office, (e for e in list_undated_entries(office) if e not in undated))
        if not self.member_id:
            return ActionOutcome(preview.person, Message("The member was added."))
        after = _read_fields(office, self.member_id)
        # The fields of metering points are numbered, as in `price-0`.
        changed = {name.partition("-")[0] for name, _ in before.items() ^ after.items()}
        labels = [label for name, label in LABELS.items() if name in changed]
        summary = Message("Changed: {fields}.", fields=join_messages(", ", *labels))
        return ActionOutcome(preview.person, summary if labels else Message("Nothing has changed."))


@dataclass(frozen=True)
class ApproveApplication(Action[Edit, Person]):
    """Admit an applicant with the fields as the office has corrected them."""

    number: int
    fields: Fields
    name = "approve-application"

    @property
    def title(self) -> Message:
        return Message("Approving application {number}", number=str(self.number))

    def plan(self, office: Office, today: date) -> Plan[Edit]:
        """Check the fields."""
        if (application := find_application(office.folder, self.number)) is None:
            raise InputError([Problem("", Message("This application no longer exists."))])
        edit = plan_approval(office, application, self.fields)
        return Plan(edit, _check_update(office, edit.update, today), member=edit.person.id)

    def apply(self, session: Session, preview: Edit) -> ActionOutcome[Person]:
        """Register the member."""
        approve_application(session.office, self.number, self.fields, session.key)
        return ActionOutcome(preview.person, Message("The application was approved."))


@dataclass(frozen=True)
class RejectApplication(DirectAction[None]):
    """Delete an application."""

    number: int
    name = "reject-application"
    needs_key = False

    @property
    def title(self) -> Message:
        return Message("Rejecting application {number}", number=str(self.number))

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Delete the application."""
        reject_application(session.office, self.number)
        return ActionOutcome(None, Message("The application was rejected and deleted."))


@dataclass(frozen=True)
class SwitchApplicationForm(DirectAction[None]):
    """Open or close the public application form."""

    is_on: bool
    name = "switch-application-form"
    needs_key = False
    title = Message("Switching the application form")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the choice."""
        set_accepting(session.office.folder, is_on=self.is_on)
        if self.is_on:
            return ActionOutcome(None, Message("The application form is on."))
        return ActionOutcome(None, Message("The application form is off."))


@dataclass(frozen=True)
class EraseMember(Action[Person, Erasure]):
    """Erase the personal data of a former member, given by name, number or id."""

    member: str
    name = "forget"
    confirmation = "erasure_final"
    waits_for_copy = True
    title = Message("Erasing a member")

    def plan(self, office: Office, today: date) -> Plan[Person]:
        """Find the member."""
        person = find_person(read_people(office.folder), self.member)
        findings = list(check_erasure(office, person, today))
        return Plan(person, findings, member=person.id)

    def apply(self, session: Session, preview: Person) -> ActionOutcome[Erasure]:
        """Erase the member."""
        erasure = forget(session.office, preview.id, session.key, session.today)
        progress = describe_erasures(session.office, preview.id)
        copies = Message("Earlier backups and exported tables still contain the data.")
        findings = [
            *list_findings("erasure_progress", Level.NOTE, progress),
            Finding("copies_remain", Level.NOTE, copies),
        ]
        for path in list_unerased_folders(session.office):
            text = Message(
                "{folder} has earlier data, which erasure does not reach. Delete it.",
                folder=str(path),
            )
            findings.append(Finding("earlier_records_remain", Level.WARNING, text))
        if erasure.until is not None:
            text = Message(
                "By law, the member's invoices must be kept until {day}.", day=erasure.until
            )
            findings.append(Finding("documents_retained", Level.NOTE, text))
        summary = Message("The member was erased.")
        # The names of the remaining files may have the member's name or metering point.
        return ActionOutcome(erasure, summary, findings, private_codes=["erasure_progress"])


def _read_fields(office: Office, member_id: str) -> Fields:
    people = [person for person in read_people(office.folder) if person.id == member_id]
    return (
        format_member(people[0].member, get_mode(office).read_sites(people)[member_id])
        if people
        else {}
    )


def _check_table(office: Office, update: Update) -> list[Finding]:
    """Return the notes on a table, and a warning for each question that it raises."""
    members = [person.member for person in update.people if not person.is_forgotten]
    questions = select_open(office, ask_about_terms(office, members))
    stored = [person.member for person in read_people(office.folder) if not person.is_forgotten]
    known = {(item.id, item.value) for item in ask_about_terms(office, stored)}
    raised = [item for item in questions if (item.id, item.value) not in known]
    notes = list(describe_billing(office.settings, members))
    notes += (item.finding.message for item in questions if item not in raised)
    if update.unused:  # Those that may matter are `column_doubtful` too.
        notes.append(
            Message(
                "columns that are not used: {columns}",
                columns=", ".join(update.unused).replace("\n", " "),
            )
        )
    return [
        *list_findings("member_remark", Level.NOTE, notes),
        *list_findings("member_remark", Level.WARNING, (q.finding.message for q in raised)),
    ]


def _check_update(office: Office, update: Update, today: date) -> list[Finding]:
    known = read_people(office.folder)
    stored = {person.id: person.member for person in known}
    pairs = [(stored[item.id], item.member) for item in update.people if item.id in stored]
    shared = ask_about_shared_ibans(office, update.people, known)
    return [
        *check_new_names(pairs),
        *check_new_accounts(pairs),
        *_check_holdings(stored, update.people, today),
        *list_findings("membership_gap", Level.WARNING, _describe_new_gaps(known, update.people)),
        # Only `answer` settles the question, so a prompt here would ask it twice.
        *(replace(item.finding, level=Level.WARNING) for item in select_open(office, shared)),
        *list_findings("mandate_reference_reused", Level.WARNING, _check_mandates(office, update)),
        *(Finding("column_doubtful", Level.CONFIRM, item.message) for item in update.questions),
        *update.findings,
        *list_findings("member_incomplete", Level.WARNING, update.obstacles),
        *_list_remarks(update),
        *list_findings("member_remark", Level.NOTE, update.notes),
        *list_findings("correction", Level.NOTE, (item.describe() for item in update.changes)),
        *note_further_corrections(office, update.tasks),
    ]


def _check_holdings(
    stored: Mapping[str, Member], people: Sequence[Person], today: date
) -> Iterator[Finding]:
    """Check the prices, first days and last days that are new."""
    for person in people:
        member, subject = person.member, verbatim(person.member.name)
        old = stored[person.id].points if person.id in stored else ()
        prices = {row.price_micro_per_kwh for row in member.points}
        for price in sorted(filter(None, prices - {row.price_micro_per_kwh for row in old})):
            yield from ask_about_cents(member.name, price)
        first_days = {row.first_day for row in member.holdings}
        for day in sorted(first_days - {row.first_day for row in old}):
            yield from check_start(subject, day, today)
        last_days = {row.last_day for row in member.holdings}
        for day in sorted(last_days - {row.last_day for row in old}):
            # Grid operators write 2099 for no end. A row that another continues is no end either.
            if day < OPEN_END and day + timedelta(days=1) not in first_days:
                yield from check_end(subject, day, today)


def _describe_new_gaps(stored: Sequence[Person], people: Sequence[Person]) -> Iterator[Message]:
    known = {(gap.point, gap.first_day, gap.last_day) for gap in find_membership_gaps(stored)}
    for gap in find_membership_gaps(people):
        if (gap.point, gap.first_day, gap.last_day) not in known:
            yield gap.describe()


def _list_remarks(update: Update) -> Iterator[Finding]:
    """Ask about the remarks on which amounts depend, unless no member changes."""
    for remark in update.remarks:
        code = remark.code if isinstance(remark, Problem) else ""
        if code in {VALUE_GUESSED, DIRECTION_ADDED} and (update.joined or update.changed):
            yield from list_findings(code, Level.CONFIRM, [remark])
        else:
            yield from list_findings("member_remark", Level.WARNING, [remark])


def _check_mandates(office: Office, update: Update) -> Iterator[Problem]:
    debited = read_debited_mandates(office.folder)
    remedy = Message("If you leave it empty, the mandate gets one automatically.")
    stored = {person.id: person.member.mandate for person in read_people(office.folder)}
    for person in update.people:
        member = person.member
        is_new = member.mandate != stored.get(person.id)
        if member.mandate and is_new and reuses_reference(member, debited.get(person.id, ())):
            fault = explain_reused_reference(member.mandate)
            yield Problem(member.name, join_messages(" ", fault, remedy))
