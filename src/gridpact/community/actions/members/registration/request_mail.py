"""The e-mails by which members notice that somebody else has used their sign-in."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import datetime, timedelta

import msgspec

from gridpact.community.actions.types import Session
from gridpact.community.invoicing.pdf import mask_iban
from gridpact.community.mail.server import address_of, send_text
from gridpact.community.member_types import Member
from gridpact.community.members.change_requests import ChangeRequest, save_request
from gridpact.community.members.fields import LABELS, Fields
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator, join_messages

FORMER_ADDRESS_KEPT = timedelta(days=30)
"""How long a replaced address is still warned, since an intruder would replace it first."""


def list_recipients(
    member: Member, earlier: Iterable[ChangeRequest], now: datetime
) -> tuple[str, ...]:
    """Return a member's e-mail address, and those that `earlier` requests have just replaced."""
    former = (
        request.old["email"]
        for request in earlier
        if (request.kind, request.state) == ("email", "approved")
        and request.decided
        and now - request.decided <= FORMER_ADDRESS_KEPT
    )
    parties = (replace(member.party, email=text) for text in (member.party.email, *former))
    return tuple(dict.fromkeys(filter(None, map(address_of, parties))))


def report_request(session: Session, request: ChangeRequest, member: Member) -> list[Problem]:
    """Report a pending request to the recipients who lack the report, and return the failures."""
    name = session.office.settings.name
    subject = Message("{community}: a change of your details was requested", community=name)
    opening = Message(
        "this change was requested with your sign-in on {time}:", time=request.received
    )
    closing = Message(
        "It takes effect once the office approves it. If you did not ask for it, tell the office "
        "at once and change your password."
    )
    problems: list[Problem] = []
    for address in request.recipients:
        if address in request.reported_to:
            continue
        try:
            _send(session, request, member, address, (subject, opening, closing))
        except InputError as error:
            problems += error.problems
        else:
            request = msgspec.structs.replace(request, reported_to=(*request.reported_to, address))
            save_request(session.office.folder, request)
    return problems


def report_approval(session: Session, request: ChangeRequest, member: Member) -> list[Problem]:
    """Report an approval to all recipients of a request, and return the failures."""
    name = session.office.settings.name
    subject = Message("{community}: your details were changed", community=name)
    opening = Message(
        "the office has approved this change, which was requested on {time}:", time=request.received
    )
    closing = Message(
        "If you did not ask for it, tell the office at once and change your password."
    )
    problems: list[Problem] = []
    for address in request.recipients:
        try:
            _send(session, request, member, address, (subject, opening, closing))
        except InputError as error:
            problems += error.problems
    return problems


def _send(
    session: Session,
    request: ChangeRequest,
    member: Member,
    address: str,
    texts: tuple[Message, Message, Message],
) -> None:
    settings, (subject, opening, closing) = session.office.settings, texts
    # There is no link, so that members do not get used to following one in such a warning.
    paragraphs = (
        Message("Hello {name},", name=member.name),
        opening,
        join_messages("\n", *_describe_changes(request, member)),
        closing,
        join_messages("\n", settings.name, settings.sender.email),
    )
    translator = Translator(settings.language, settings.country)
    text = "\n\n".join(map(translator.render, paragraphs))
    recipient, password = replace(member.party, email=address), session.read_mail_password()
    send_text(session.office, recipient, translator.render(subject), text, password, session.now)


def _describe_changes(request: ChangeRequest, member: Member) -> Iterator[Message]:
    old, new = (_describe_values(values, member) for values in (request.old, request.new))
    for label, value in new.items():
        if value == old[label]:
            yield join_messages(": ", label, value)
        else:
            yield Message("{field}: {new} (before: {old})", field=label, new=value, old=old[label])


def _describe_values(values: Fields, member: Member) -> dict[Message, Message | str]:
    if "email" in values:
        return {LABELS["email"]: values["email"] or "\N{EN DASH}"}
    return {
        LABELS["iban"]: mask_iban(values["iban"]) if values["iban"] else "\N{EN DASH}",
        LABELS["holder"]: values["holder"] or member.name,
        Message("Method of payment"): (
            Message("Direct debit") if values["signed"] else Message("Bank transfer")
        ),
    }
