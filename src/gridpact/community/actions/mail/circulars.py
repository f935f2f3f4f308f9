"""Actions that record a letter to all members, and e-mail it to each at most once."""

from dataclasses import dataclass
from datetime import date, timedelta
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.backups.restore import require_confirmed_restore
from gridpact.community.findings import Finding, Level, build_stop, list_findings
from gridpact.community.invoicing.printable import is_printable
from gridpact.community.mail.server import Mailer
from gridpact.community.members.circulars import (
    Circular,
    State,
    find_circular,
    insert_circular,
    read_circulars,
    update_delivery,
)
from gridpact.community.members.directory import read_people
from gridpact.community.views.mail.letters import compose_circular, format_email
from gridpact.community.views.mail.recipients import choose_deliveries, list_current_members
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

SUBJECT_MAX, TEXT_MAX = 150, 10_000
REPEAT_AFTER = timedelta(days=7)
"""The time for which the same subject and text count as the same letter."""
_STATE_AFTER: dict[str, State] = {
    "deferred": "pending",
    "rejected": "rejected",
    "unconfirmed": "unconfirmed",
}


class Mailing(NamedTuple):
    """A circular with the members whom it concerns."""

    circular: Circular
    people: list[Person]


@dataclass(frozen=True)
class WriteCircular(Action[Mailing, Circular]):
    """Record a letter to all current members; `SendCircular` then e-mails it."""

    subject: str
    text: str
    name = "write-circular"
    title = Message("Writing a letter to all members")

    def plan(self, office: Office, today: date) -> Plan[Mailing]:
        """Check the text, and choose e-mail or paper for each member."""
        subject, text = self.subject.strip(), self.text.replace("\t", " ").strip()
        problems = [*_check_text("subject", subject, SUBJECT_MAX)]
        problems += _check_text("text", text.replace("\n", " "), TEXT_MAX)
        if problems:
            raise InputError(problems)
        if not (people := list_current_members(read_people(office.folder), today)):
            message = Message("The community has no current members.")
            raise build_stop("no_recipients", [Problem("", message)])
        earlier = read_circulars(office.folder)
        for item in earlier:
            if (item.subject, item.text) == (subject, text) and today - item.day < REPEAT_AFTER:
                message = Message(
                    "This letter was already written on {day}. Open it in the list of letters to "
                    "see who has it, and to send the rest.",
                    day=item.day,
                )
                raise build_stop("circular_exists", [Problem("", message)])
        states = choose_deliveries(office, people)
        circular = Circular(len(earlier) + 1, today, subject, text, states)
        unreachable = (
            Message("{name} gets paper, but has no postal address.", name=party.name)
            for person in people
            if states[person.id] == "paper"
            and not ((party := person.member.party).street and party.town)
        )
        findings = list_findings("address_missing", Level.WARNING, unreachable)
        digest = compute_digest((subject, text, states))
        return Plan(Mailing(circular, people), findings, digest, needs_key=False)

    def apply(self, session: Session, preview: Mailing) -> ActionOutcome[Circular]:
        """Store the letter with its recipients."""
        require_confirmed_restore(session.office)
        insert_circular(session.office.folder, preview.circular)
        summary = Message(
            "A letter to {count} member is recorded.",
            "A letter to {count} members is recorded.",
            count=len(preview.people),
        )
        return ActionOutcome(preview.circular, summary)


def _check_text(field: str, text: str, length_max: int) -> list[Problem]:
    if not text:
        return [Problem(field, Message("Fill in this field."))]
    if len(text) > length_max:
        return [Problem(field, Message("Enter at most {limit} characters.", limit=length_max))]
    if not is_printable(" ".join(sorted(set(text)))):
        return [Problem(field, Message("Remove the signs that cannot be printed, such as emoji."))]
    return []


@dataclass(frozen=True)
class SendCircular(Action[Mailing, int]):
    """E-mail a circular to the members who still wait for it. The result is the number sent."""

    number: int
    name = "send-circular"
    title = Message("Sending a letter to all members")

    def plan(self, office: Office, today: date) -> Plan[Mailing]:
        """List the pending deliveries."""
        if (circular := find_circular(office.folder, self.number)) is None:
            raise InputError([Problem("", Message("This letter does not exist."))])
        require_confirmed_restore(office)  # a backup does not know what was sent after it
        people = [
            person
            for person in read_people(office.folder)
            if circular.states.get(person.id) == "pending" and not person.is_forgotten
        ]
        return Plan(Mailing(circular, people), needs_key=False)

    def apply(self, session: Session, preview: Mailing) -> ActionOutcome[int]:
        """Send each message separately, and record its state before and after."""
        office, (circular, people) = session.office, preview
        record = partial(update_delivery, office.folder, circular.number)
        # A member may have opted out or lost its address since the letter was written.
        states = choose_deliveries(office, people)
        for person in people:
            if states[person.id] == "paper":
                record(person.id, "paper")
        recipients = [person for person in people if states[person.id] == "pending"]
        findings: list[Finding] = []
        if recipients:
            with Mailer(office, session.read_mail_password(), session.now) as mailer:
                for done, person in enumerate(recipients, 1):
                    party = person.member.party
                    text = format_email(office, compose_circular(circular, party))
                    # Marked beforehand, so that a lost answer or a crash never sends it twice.
                    mark = partial(record, person.id, "unconfirmed")
                    failure = mailer.send(party, circular.subject, text, before_data=mark)
                    record(person.id, _STATE_AFTER[failure.status] if failure else "sent")
                    findings += [failure.to_finding(party.name)] if failure else []
                    session.progress(done, len(recipients))
        count = len(recipients) - len(findings)
        summary = Message("{count} e-mail was sent.", "{count} e-mails were sent.", count=count)
        return ActionOutcome(count, summary, findings, is_idle=not people)
