"""Austria's EDA processes: requests to the grid operator, which a person confirms."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import date
from smtplib import SMTPRecipientsRefused, SMTPResponseException
from typing import Literal

from msgspec.structs import replace

from gridpact.community import clock
from gridpact.community.actions.mail.mailbox import find_password
from gridpact.community.actions.readings.imports.eda_answers import get_document_mode, list_holders
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.demo_guard import require_real
from gridpact.community.eda.answers import (
    Holders,
    find_holder,
    normalize_point,
)
from gridpact.community.eda.events import (
    CHANGE_FACTOR,
    REGISTER,
    REQUEST_DATA,
    REQUEST_LIST,
    REVOKE,
    Event,
    find_listings,
    list_unanswered,
    read_events,
    record_events,
    remove_event,
)
from gridpact.community.eda.limits import DAY, check_days, check_sending
from gridpact.community.eda.requests import (
    DOMAIN,
    Draft,
    build_mail,
    make_message_id,
)
from gridpact.community.findings import Finding, Level
from gridpact.community.mail.server import connect
from gridpact.community.office import Office
from gridpact.community.settings import Eda, Mail
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

Process = Literal["register", "request-data", "revoke", "request-list", "change-factor"]
_CODES = {
    "register": REGISTER,
    "request-data": REQUEST_DATA,
    "revoke": REVOKE,
    "request-list": REQUEST_LIST,
    "change-factor": CHANGE_FACTOR,
}


@dataclass(frozen=True)
class SendEdaRequest(Action[Draft, str]):
    """Send a request to the grid operator. The result is the message's id."""

    process: Process
    """The name of a `community eda` command that sends a request, such as `register`."""
    point: str = ""
    """A member's metering point. In a request for the list, it only selects the grid operator."""
    first_day: date | None = None
    """The first day of the participation, or of the missing readings."""
    last_day: date | None = None
    """The last day of the missing readings, or of the consent."""
    password: str = field(default="", repr=False)
    """The mailbox's password, with the defaults of `FetchMail`."""
    community_id: str = ""
    """One of several community ids; by default, that of the list which has the metering point."""
    name = "eda-request"
    title = Message("Sending a request to the grid operator")

    def plan(self, office: Office, today: date) -> Plan[Draft]:
        """Check the request. The note `eda_request` states what will be sent."""
        require_real(office.folder)
        eda, code = office.settings.eda, _CODES[self.process]
        if not (eda.participant_id and office.settings.mailbox.server):
            text = Message("EDA is not set up. Enter the mailbox and the IDs in the settings.")
            raise InputError([Problem("", text)])
        holders, all_events = list_holders(office.folder), read_events(office.folder)
        point = self._find_point(holders, eda)
        first = self.first_day or (today + DAY if code == CHANGE_FACTOR else None)
        member, holding = find_holder(holders, point, first or self.last_day)
        listing = find_listings(all_events).get((member, point)) if self.point else None
        community_id = self._choose_id(eda, listing)
        operator = eda.operator_id or point[:8]  # Metering points begin with their operator's id.
        if code == REQUEST_LIST:
            member, point = "", community_id
        events = [event for event in all_events if (event.member, event.point) == (member, point)]
        consent_id = next((event.consent_id for event in events[::-1] if event.consent_id), "")
        draft = Draft(
            *(code, member, point, holding, first, self.last_day, consent_id, eda),
            *(get_document_mode(office), operator, community_id, listing),
        )
        if problems := [*check_days(code, first, self.last_day, today), *_check_point(draft)]:
            raise InputError(problems)
        findings = [Finding("eda_request", Level.NOTE, draft.describe())]
        if pending := [event for event in list_unanswered(events) if event.code == code]:
            text = Message("A request of {time} has no answer yet.", time=pending[-1].time)
            findings.append(Finding("eda_request_pending", Level.WARNING, text))
        findings += check_sending(code, holders, all_events, clock.now(office))
        digest = compute_digest((draft, len(events)))
        return Plan(draft, findings, digest, member, needs_key=False)

    def _find_point(self, holders: Holders, eda: Eda) -> str:
        points = [point for point in holders if re.fullmatch("AT[0-9]{6}[0-9A-Z]{25}", point)]
        if (point := normalize_point(self.point)) in points:
            return point
        if self.process == "request-list" and not point:
            if len({eda.operator_id or item[:8] for item in points}) == 1:
                return points[0]
            text = Message("Name a member's metering point at the grid operator that you ask.")
        else:
            text = Message(
                "{point} is not a member's Austrian metering point of 33 characters. Check the "
                "member table.",
                point=self.point,
            )
        raise InputError([Problem("point", text)])

    def _choose_id(self, eda: Eda, listing: Event | None) -> str:
        if self.process in {"request-data", "revoke"}:  # These messages name no community.
            return ""
        ids = eda.community_ids
        default = ids[0] if len(ids) == 1 else listing.community_id if listing else ""
        if (chosen := self.community_id.upper() or default) not in ids:
            text = Message("Choose one of your community IDs: {ids}.", ids=", ".join(ids))
            raise InputError([Problem("community_id", text)])
        return chosen

    def apply(self, session: Session, preview: Draft) -> ActionOutcome[str]:
        """Send the e-mail from the mailbox's account."""
        folder, mailbox = session.office.folder, session.office.settings.mailbox
        message_id = make_message_id(preview.eda.participant_id, session.now)
        event = Event(
            *(preview.member, preview.point, preview.code, session.now, message_id, message_id),
            first_day=preview.first_day,
            last_day=preview.last_day,
            percent=preview.holding.percent if preview.code == CHANGE_FACTOR else None,
        )
        # The stored password belongs to the mailbox's server, so no other one may get it.
        account = Mail(mailbox.server, preview.eda.smtp_port, mailbox.user)
        password = find_password(session, self.password)
        try:
            with connect(account, password, DOMAIN) as server:
                # Recorded first, so that an answer finds its request even after a crash.
                record_events(folder, [replace(event, is_unconfirmed=True)])
                try:
                    server.send_message(build_mail(preview, message_id, session.now))
                except SMTPRecipientsRefused, SMTPResponseException:
                    remove_event(folder, event)
                    raise
                record_events(folder, [event])
        except InputError as error:
            stored = [item for item in read_events(folder) if item.message_id == message_id]
            # An error at the end of the connection does not undo an accepted request.
            if not stored or stored[0].is_unconfirmed:
                text = _explain_failure(error, may_be_sent=bool(stored))
                raise InputError([Problem("", text)]) from error
        findings = []
        if preview.code == REGISTER:
            text = Message("Ask the member to consent in the grid operator's portal.")
            findings.append(Finding("eda_consent_needed", Level.NOTE, text))
        return ActionOutcome(message_id, Message("The mail server accepted the request."), findings)


def _explain_failure(error: InputError, *, may_be_sent: bool) -> Message:
    if may_be_sent:
        return Message(
            "The connection to the mail server broke, and the request may have been sent. Wait "
            "for an answer before you repeat it."
        )
    return Message(
        "Sending failed: {reason}. Check the settings of the mailbox and of EDA.",
        reason=str(error).partition("; ")[0],  # Its remedy concerns the other account.
    )


def _check_point(draft: Draft) -> Iterator[Problem]:
    holding = draft.holding
    if draft.code in {REGISTER, CHANGE_FACTOR} and holding.takes == holding.gives:
        text = Message(
            "{point} has both directions in the member table. Edit the member, and choose "
            "consumption or generation.",
            point=holding.point,
        )
        yield Problem("point", text)
    if draft.code == REVOKE and not re.fullmatch("[0-9A-Za-z]{1,35}", draft.consent_id):
        text = Message(
            "No answer or participation list has named the consent for {point}. Request the "
            "participation list first.",
            point=holding.point,
        )
        yield Problem("point", text)
    if draft.code == CHANGE_FACTOR:
        listing, day = draft.listing, draft.first_day
        if not listing or (day and listing.last_day and listing.last_day < day):
            text = Message(
                "No participation list shows that {point} takes part tomorrow. Request the "
                "participation list first.",
                point=holding.point,
            )
            yield Problem("point", text)
