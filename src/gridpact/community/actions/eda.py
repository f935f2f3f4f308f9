"""Austria's EDA processes: requests that a person confirms, and the answers in the inbox."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from decimal import Decimal
from smtplib import SMTPRecipientsRefused, SMTPResponseException
from typing import TYPE_CHECKING, Literal

from msgspec.structs import replace

from gridpact.community.actions.mailbox import find_password
from gridpact.community.actions.succession.rehearsal import is_copy
from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session, compute_digest
from gridpact.community.demo_guard import require_real
from gridpact.community.eda.answers import (
    BYTES_MAX,
    HEAD_BYTES,
    SIGNATURE,
    find_holder,
    normalize_point,
    parse_answer,
)
from gridpact.community.eda.events import (
    REGISTER,
    REQUEST_DATA,
    REVOKE,
    Event,
    list_unanswered,
    read_events,
    record_events,
    remove_event,
)
from gridpact.community.eda.requests import (
    DOMAIN,
    Draft,
    build_mail,
    make_message_id,
)
from gridpact.community.findings import Finding, Level, list_stops
from gridpact.community.mail_server import connect
from gridpact.community.membership.directory import read_people
from gridpact.community.readings.inbox import IMPORTED, INBOX, is_complete, move_file, scan_inbox
from gridpact.community.settings import Mail
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

if TYPE_CHECKING:
    from datetime import date
    from pathlib import Path

    from gridpact.community.eda.answers import Holders
    from gridpact.community.member_types import Holding
    from gridpact.community.office import Office

Process = Literal["register", "request-data", "revoke"]
_CODES = {"register": REGISTER, "request-data": REQUEST_DATA, "revoke": REVOKE}


@dataclass(frozen=True)
class SendEdaRequest(Action[Draft, str]):
    """Send a request about a member's metering point. The result is the message's id."""

    process: Process
    point: str
    first_day: date | None = None
    """The first day of the participation, or of the missing readings."""
    last_day: date | None = None
    """The last day of the missing readings, or of the consent."""
    password: str = field(default="", repr=False)
    """The mailbox's password, with the defaults of `FetchMail`."""
    name = "eda-request"
    title = Message("Sending a request to the grid operator")

    def plan(self, office: Office, today: date) -> Plan[Draft]:
        """Check the request. The note `eda_request` states what will be sent."""
        require_real(office.folder)
        eda, point, code = office.settings.eda, normalize_point(self.point), _CODES[self.process]
        if not (eda.participant_id and office.settings.mailbox.server):
            text = Message("EDA is not set up. Enter the mailbox and the IDs in the settings.")
            raise InputError([Problem("", text)])
        holders = _list_holders(office.folder)
        if point not in holders or not re.fullmatch("AT[0-9]{6}[0-9A-Z]{25}", point):
            text = Message(
                "{point} is not a member's Austrian metering point of 33 characters. Check the "
                "member table.",
                point=self.point,
            )
            raise InputError([Problem("point", text)])
        member, holding = find_holder(holders, point, self.first_day or self.last_day)
        events = [event for event in read_events(office.folder, member) if event.point == point]
        consent_id = next((event.consent_id for event in events[::-1] if event.consent_id), "")
        if problems := self._check(holding, consent_id, today):
            raise InputError(problems)
        days = self.first_day, self.last_day
        draft = Draft(code, member, point, holding, *days, consent_id, eda, _get_mode(office))
        findings = [Finding("eda_request", Level.NOTE, _describe(draft))]
        if pending := [event for event in list_unanswered(events) if event.code == code]:
            text = Message("A request of {time} has no answer yet.", time=pending[-1].time)
            findings.append(Finding("eda_request_pending", Level.WARNING, text))
        digest = compute_digest((draft, len(events)))
        return Plan(draft, findings, digest, member, needs_key=False)

    def _check(self, holding: Holding, consent_id: str, today: date) -> list[Problem]:
        first, last, problems = self.first_day, self.last_day, []
        for name, day, is_needed in (
            ("first_day", first, self.process != "revoke"),
            ("last_day", last, self.process != "register"),
        ):
            if text := self._check_day(day, today, is_needed=is_needed):
                problems.append(Problem(name, text))
        if first and last and last < first:
            text = Message(
                "The last day, {last}, is before the first day, {first}. Correct one of them.",
                first=first,
                last=last,
            )
            problems.append(Problem("last_day", text))
        if self.process == "register" and holding.takes == holding.gives:
            text = Message(
                "{point} has both directions in the member table. Edit the member, and choose "
                "consumption or generation.",
                point=holding.point,
            )
            problems.append(Problem("point", text))
        if self.process == "revoke" and not re.fullmatch("[0-9A-Za-z]{1,35}", consent_id):
            text = Message(
                "No answer or participation list has named the consent for {point}. Revoke it in "
                "the EDA portal.",
                point=holding.point,
            )
            problems.append(Problem("point", text))
        return problems

    def _check_day(self, day: date | None, today: date, *, is_needed: bool) -> Message | None:
        if day is None:
            return Message("Enter a date such as 2027-01-31.") if is_needed else None
        if not is_needed:
            return Message("This request has no such day. Remove it.")
        if not FIRST_DATE <= day <= LAST_DATE:
            return Message("{day} is too far from today. Check the year.", day=day)
        if self.process == "request-data" and day >= today:
            return Message("{day} is not over yet. Choose an earlier day.", day=day)
        if self.process != "request-data" and day < today:
            return Message("{day} is in the past. Choose today or a later day.", day=day)
        return None

    def apply(self, session: Session, preview: Draft) -> ActionOutcome[str]:
        """Send the e-mail from the mailbox's account."""
        folder, mailbox = session.office.folder, session.office.settings.mailbox
        message_id = make_message_id(preview.eda.participant_id, session.now)
        event = Event(
            *(preview.member, preview.point, preview.code, session.now, message_id, message_id),
            first_day=preview.first_day,
            last_day=preview.last_day,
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
                except (SMTPRecipientsRefused, SMTPResponseException):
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


def read_answers(office: Office, now_s: float, min_age_s: int) -> tuple[int, dict[str, Finding]]:
    """Record and archive the inbox's EDA answers; return their number, and findings by file name.

    An answer that cannot be used stays in the inbox, which then holds it for a person.
    """
    folder, eda = office.folder, office.settings.eda
    files = scan_inbox(folder) if eda.participant_id else {}
    contents = {
        path: data
        for path, state in files.items()
        if is_complete(state, now_s, min_age_s) and (data := _read_if_answer(path))
    }
    if not contents:
        return 0, {}
    holders = _list_holders(folder)
    requests = {event.conversation_id: event for event in read_events(folder) if event.is_request}
    answers, findings = {}, {}
    for path, data in contents.items():
        try:
            answers[path] = parse_answer(data, eda, _get_mode(office), holders, requests)
        except InputError as error:
            head = Message("The EDA message {name} was not used.", name=path.name)
            text = join_messages(" ", head, list_stops(error)[0].message)
            findings[path.name] = Finding("eda_answer_unused", Level.WARNING, text)
    if answers:
        record_events(folder, [event for answer in answers.values() for event in answer.events])
    for path, answer in answers.items():
        if answer.unknown_count:
            text = Message(
                "The participation list {name} has metering points that no member has: {number}.",
                name=path.name,
                number=answer.unknown_count,
            )
            findings[path.name] = Finding("eda_unknown_points", Level.WARNING, text)
        if answer.names_points:
            move_file(path, folder / INBOX / IMPORTED)
        else:  # It may have the member's name, and an erasure could not find it.
            path.unlink(missing_ok=True)
    return len(answers), findings


def _read_if_answer(path: Path) -> bytes:
    try:
        with path.open("rb") as file:
            head = file.read(HEAD_BYTES)
            return head + file.read(BYTES_MAX) if SIGNATURE.search(head) else b""
    except OSError:  # The inbox reports why the file cannot be read.
        return b""


def _list_holders(folder: Path) -> Holders:
    holders: dict[str, list[tuple[str, Holding]]] = {}
    for person in read_people(folder):
        for holding in person.member.points:
            holders.setdefault(normalize_point(holding.point), []).append((person.id, holding))
    return holders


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


def _get_mode(office: Office) -> str:
    return "SIMU" if office.is_rehearsal or is_copy(office.folder) else "PROD"


def _describe(draft: Draft) -> Message:
    holding, first, last = draft.holding, draft.first_day or "", draft.last_day or ""
    request = {
        REGISTER: Message(
            "Register {point} for {direction} in the community {community} from {first}, with a "
            "participation factor of {percent} %.",
            point=draft.point,
            direction=Message("consumption") if holding.takes else Message("generation"),
            community=draft.eda.community_id,
            first=first,
            percent=holding.percent,
        ),
        REQUEST_DATA: Message(
            "Send the readings of {point} from {first} to {last}.",
            point=draft.point,
            first=first,
            last=last,
        ),
        REVOKE: Message("End the consent for {point} on {last}.", point=draft.point, last=last),
    }[draft.code]
    share: Message | str = ""
    if draft.code == REGISTER and holding.share_ppm and holding.takes:
        share = Message("Its fixed share is {share} %.", share=Decimal(holding.share_ppm) / 10_000)
    head = Message("Request to {address}:", address=draft.recipient)
    return join_messages(" ", head, request, share)
