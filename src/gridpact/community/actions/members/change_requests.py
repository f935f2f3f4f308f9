"""Actions on change requests: a member sends or withdraws one, and the office decides on it."""

from dataclasses import dataclass
from datetime import datetime, time
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.actions.members.edits import EditMember, compute_version
from gridpact.community.actions.members.registration.admission import compose_mandate
from gridpact.community.actions.members.registration.editing import Edit
from gridpact.community.actions.members.registration.request_mail import (
    list_recipients,
    report_approval,
    report_request,
)
from gridpact.community.actions.members.registration.request_reader import read_request
from gridpact.community.actions.members.registration.request_review import (
    check_request,
    fill_fields,
)
from gridpact.community.actions.members.registration.update import apply_update
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.findings import Level, build_stop, list_findings
from gridpact.community.member_types import Person
from gridpact.community.members.change_requests import (
    SENSITIVE_KINDS,
    ChangeRequest,
    Kind,
    State,
    find_request,
    list_own_requests,
    save_request,
)
from gridpact.community.members.directory import find_person, read_people
from gridpact.community.members.requested_values import is_in_effect, read_values
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator, join_messages

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.members.fields import Fields
    from gridpact.community.office import Office

DAILY_REQUESTS_MAX = 10
"""Limit per member, because a request can send e-mails and is kept until erasure."""


class Case(NamedTuple):
    """A request with its member as stored."""

    request: ChangeRequest
    person: Person


class Approval(NamedTuple):
    """A request with the edit that fulfils it."""

    request: ChangeRequest
    edit: Edit


@dataclass(frozen=True)
class RequestChange(Action[Case, int]):
    """Put a member's request into the office's queue. The result is its number."""

    member: str
    """The member's id, number, name or e-mail address."""
    kind: Kind
    fields: Fields
    consent: str = ""
    """The mandate's text as the member has seen it, for a bank account with direct debit."""
    name = "request-change"
    title = Message("A member's change request")

    def plan(self, office: Office, today: date) -> Plan[Case]:
        """Check the fields."""
        person, settings = find_person(read_people(office.folder), self.member), office.settings
        if person.is_forgotten:
            raise InputError([Problem("", Message("This member no longer exists."))])
        self._require_room(list_own_requests(office.folder, person.id), today)
        consent = self.consent if self.kind == "bank" else ""
        if consent and not compose_mandate(settings, Translator(settings.language)):
            raise InputError([Problem("", Message("The community collects no direct debits."))])
        request = ChangeRequest(
            member_id=person.id,
            kind=self.kind,
            received=datetime.combine(today, time()),
            old=read_values(person.member, self.kind),
            new=read_request(
                settings, person.member, self.kind, self.fields, today, is_debit=bool(consent)
            ),
            consent=consent,
        )
        return Plan(Case(request, person), member=person.id, needs_key=False)

    def apply(self, session: Session, preview: Case) -> ActionOutcome[int]:
        """Store the request, and then report it. The office sees whether that has failed."""
        (request, person), folder = preview, session.office.folder
        earlier = list_own_requests(folder, person.id)
        recipients = list_recipients(person.member, earlier, session.now)
        request = msgspec.structs.replace(
            request,
            received=session.now.replace(microsecond=0),
            recipients=recipients if self.kind in SENSITIVE_KINDS else (),
        )
        request = save_request(folder, request)
        report_request(session, request, person.member)
        return ActionOutcome(request.number, Message("The request was sent to the office."))

    def _require_room(self, earlier: list[ChangeRequest], today: date) -> None:
        if any((item.kind, item.state) == (self.kind, "pending") for item in earlier):
            text = Message("An earlier request for this is still waiting. Withdraw it first.")
            raise build_stop("request_waiting", [Problem("", text)])
        if sum(item.received.date() == today for item in earlier) >= DAILY_REQUESTS_MAX:
            text = Message("You have sent too many requests today. Try again tomorrow.")
            raise build_stop("too_many_requests", [Problem("", text)])


@dataclass(frozen=True)
class WithdrawChange(Action[Case, None]):
    """Take a member's own request out of the queue."""

    member_id: str
    number: int
    name = "withdraw-change"

    @property
    def title(self) -> Message:
        return Message("Withdrawing change request {number}", number=str(self.number))

    def plan(self, office: Office, today: date) -> Plan[Case]:
        """Check that the request can still be withdrawn."""
        case = _find_pending(office, self.number, self.member_id)
        _require_not_in_effect(case)
        return Plan(case, member=self.member_id, needs_key=False)

    def apply(self, session: Session, preview: Case) -> ActionOutcome[None]:
        """Mark the request as withdrawn."""
        _decide(session, preview.request, "withdrawn")
        return ActionOutcome(None, Message("The request was withdrawn."))


@dataclass(frozen=True)
class ApproveChange(Action[Approval, Person]):
    """Give a member the requested values, and leave all others as they are."""

    number: int
    name = "approve-change"
    outdated = Message("The member or the request has changed meanwhile. Review the request again.")

    @property
    def title(self) -> Message:
        return Message("Approving change request {number}", number=str(self.number))

    def plan(self, office: Office, today: date) -> Plan[Approval]:
        """Plan the edit of the member."""
        request, person = _find_pending(office, self.number)
        edit = EditMember(fill_fields(office, request, person), person.id).plan(office, today)
        findings = [*check_request(office, request, person), *edit.findings]
        content = self.number, compute_version(office, [person]), list(map(str, findings))
        return Plan(Approval(request, edit.preview), findings, compute_digest(content), person.id)

    def apply(self, session: Session, preview: Approval) -> ActionOutcome[Person]:
        """Store the member, close the request, and report that."""
        request, (person, update) = preview
        # After a crash between these steps the request is pending, but in effect. It can then only
        # be approved again, which completes the update and changes nothing twice.
        apply_update(session.office, update, session.key)
        _decide(session, request, "approved")
        failed = Message("The member could not be told of the approval by e-mail.")
        problems = report_approval(session, request, person.member)
        reasons = list_findings("", Level.WARNING, (item.message_source for item in problems))
        texts = dict.fromkeys(join_messages(" ", failed, reason.message) for reason in reasons)
        findings = list_findings("approval_not_reported", Level.WARNING, texts)
        return ActionOutcome(person, Message("The request was approved."), findings)


@dataclass(frozen=True)
class RejectChange(Action[Case, None]):
    """Reject a request, with a reason for the member."""

    number: int
    reason: str
    name = "reject-change"

    @property
    def title(self) -> Message:
        return Message("Rejecting change request {number}", number=str(self.number))

    def plan(self, office: Office, today: date) -> Plan[Case]:
        """Check that the request can still be rejected."""
        case = _find_pending(office, self.number)
        _require_not_in_effect(case)
        if not self.reason.strip():
            raise InputError([Problem("reason", Message("Fill in this field."))])
        return Plan(case, member=case.person.id, needs_key=False)

    def apply(self, session: Session, preview: Case) -> ActionOutcome[None]:
        """Mark the request as rejected."""
        _decide(session, preview.request, "rejected", self.reason.strip())
        return ActionOutcome(None, Message("The request was rejected."))


@dataclass(frozen=True)
class ReportChange(Action[Case, None]):
    """Try again to report a pending request to the member's e-mail addresses."""

    number: int
    name = "report-change"

    @property
    def title(self) -> Message:
        return Message("Reporting change request {number}", number=str(self.number))

    def plan(self, office: Office, today: date) -> Plan[Case]:
        """Find the request."""
        case = _find_pending(office, self.number)
        if set(case.request.reported_to) == set(case.request.recipients):
            raise InputError([Problem("", Message("No e-mail is left to send."))])
        return Plan(case, member=case.person.id, needs_key=False)

    def apply(self, session: Session, preview: Case) -> ActionOutcome[None]:
        """Send the e-mails."""
        if problems := report_request(session, preview.request, preview.person.member):
            raise InputError(problems)
        return ActionOutcome(None, Message("The e-mail was sent."))


def _find_pending(office: Office, number: int, member_id: str | None = None) -> Case:
    request = find_request(office.folder, number)
    if request is None or request.state != "pending" or member_id not in {None, request.member_id}:
        text = Message("This request was decided or withdrawn already.")
        raise build_stop("request_not_pending", [Problem("", text)])
    return Case(request, find_person(read_people(office.folder), request.member_id))


def _require_not_in_effect(case: Case) -> None:
    if is_in_effect(case.request, case.person.member):
        text = Message("The office's database already has this change, so it can only be approved.")
        raise build_stop("request_in_effect", [Problem("", text)])


def _decide(session: Session, request: ChangeRequest, state: State, reason: str = "") -> None:
    now = session.now.replace(microsecond=0)
    decided = msgspec.structs.replace(request, state=state, decided=now, reason=reason)
    save_request(session.office.folder, decided)
