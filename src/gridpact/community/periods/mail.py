"""Sending of documents to members by e-mail, each once.

A message's documents are recorded before it is sent. If the server does not answer, it is unknown
whether it accepted the message, so the documents are sent again only on request.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from email.headerregistry import Address
from email.message import EmailMessage
from email.policy import SMTP as STRICT
from email.utils import make_msgid
from smtplib import (
    SMTPDataError,
    SMTPResponseException,
)
from typing import TYPE_CHECKING, NamedTuple

import msgspec
from msgspec import UNSET

from gridpact.community.invoicing.labels import format_title
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.mail_server import address_of, connect, get_sender, set_text
from gridpact.community.membership.directory import read_people
from gridpact.community.office import command_line
from gridpact.community.periods.design import read_design
from gridpact.community.periods.issue_log import DOCUMENTS, read_bills, require_issued
from gridpact.community.periods.pdf_files import repair_bics
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from datetime import datetime
    from pathlib import Path

    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office

SENT = "sent.json"
SUCCESS_CODES = {250, 251}
"""SMTP replies that accept a command."""


class Sent(msgspec.Struct, frozen=True):
    """Delivery record of a document."""

    number: str
    time: str
    accepted: bool
    """True if the mail server accepted it or it was handed over on paper; False if unconfirmed."""


class Letter(NamedTuple):
    """The documents for one member."""

    name: str
    address: str
    """E-mail address; empty if the member table has no valid one."""
    documents: list[Document]
    unanswered: list[str]
    """Numbers of documents that were sent, but whose acceptance the mail server never confirmed."""

    @property
    def numbers(self) -> str:
        """The document numbers, separated by commas."""
        return ", ".join(document.number for document in self.documents)


def letters_of(office: Office, period: str, again: Collection[str] = ()) -> list[Letter]:
    """Return the letters of a period that are still to be sent or printed.

    A document that was cancelled before it was sent is skipped, and so is its cancellation.

    Args:
        again: numbers of documents to send a second time.
    Raises:
        InputError: the period has no documents, or PDFs are missing.
    """
    require_issued(office)
    folder, bills = office.folder / DOCUMENTS / period, read_bills(office, period)
    by_member: dict[str, list[Document]] = defaultdict(list)
    for bill in bills:
        by_member[bill.member] += bill.documents
    documents = [document for bill in bills for document in bill.documents]
    numbers = {document.number for document in documents}
    if not numbers or not all((folder / f"{number}.pdf").exists() for number in numbers):
        text = Message(
            "The period is not closed, or PDFs are missing. Close it: `{command}`",
            command=command_line("close", office.folder, period),
        ).in_browser(
            Message(
                "The period is not billed, or PDFs are missing. Complete it on the Billing page."
            )
        )
        raise InputError([Problem(period, text)])
    if unknown := sorted(set(again) - numbers):
        raise InputError(
            [Problem("--again", f"{', '.join(unknown)}: not a document number of {period}")]
        )
    records = {record.number: record for record in read_list(folder / SENT, Sent)}
    sent = records.keys() - set(again)
    cancelled = {document.cancels for document in documents} - records.keys() - {""}
    skipped, letters = sent | cancelled, []
    for person in read_people(office.folder):
        party, own = person.member.party, by_member[person.id]
        address = address_of(party)
        pending = [
            document
            for document in own
            if document.number not in skipped
            # A member who gets paper may have the cancelled document already.
            and not (address and document.cancels in cancelled)
        ]
        unanswered = [
            document.number
            for document in own
            if document.number in sent and not records[document.number].accepted
        ]
        if not person.is_forgotten and (pending or unanswered):
            letters.append(Letter(party.name, address, pending, unanswered))
    return letters


def by_hand(office: Office, letters: Sequence[Letter]) -> list[Letter]:
    """Return the letters to print: those without an address, or all if there is no mail server."""
    has_mail = bool(office.settings.mail.server)
    return [letter for letter in letters if letter.documents and not (has_mail and letter.address)]


def hand_over(office: Office, period: str, letters: Sequence[Letter], now: datetime) -> None:
    """Record that members received these letters on paper."""
    path = office.folder / DOCUMENTS / period / SENT
    numbers = [document.number for letter in letters for document in letter.documents]
    records = [Sent(number, f"{now:%Y-%m-%d %H:%M}", accepted=True) for number in numbers]
    write_list(path, [*read_list(path, Sent), *records])


def send_letters(
    office: Office, period: str, letters: Sequence[Letter], password: str, now: datetime
) -> Iterator[tuple[Letter, Message | None]]:
    """Send letters, and yield each with the server's error, which is None on success.

    Raises:
        InputError: a setting is missing, or the connection or the login failed. The next call
            sends the remaining letters.
    """
    mail, sender = office.settings.mail, get_sender(office)
    folder = office.folder / DOCUMENTS / period
    messages = [_message(office, folder, letter) for letter in letters]
    with connect(mail, password, sender[2]) as server:
        for letter, message in zip(letters, messages, strict=True):
            message["From"] = Address(office.settings.name, *sender.groups())
            message["Date"], message["Message-ID"] = now, make_msgid(domain=sender[2])
            server.rset()
            code, answer = server.mail(sender[0])
            if code not in SUCCESS_CODES:  # it would reject every letter alike
                raise SMTPResponseException(code, answer.decode(errors="replace"))
            code, answer = server.rcpt(letter.address)
            if code in SUCCESS_CODES:
                own = [document.number for document in letter.documents]
                others = [sent for sent in read_list(folder / SENT, Sent) if sent.number not in own]
                sent = [Sent(number, f"{now:%Y-%m-%d %H:%M}", accepted=False) for number in own]
                write_list(folder / SENT, [*others, *sent])
                try:
                    code, answer = server.data(message.as_bytes())
                except SMTPDataError as error:
                    code, answer = error.smtp_code, str(error.smtp_error).encode()
                sent = [msgspec.structs.replace(record, accepted=True) for record in sent]
                write_list(folder / SENT, [*others, *sent] if code in SUCCESS_CODES else others)
            # The address is removed so that equal errors can be grouped.
            own_address = rf"<?{re.escape(letter.address)}>?\W*"
            text = re.sub(own_address, "", answer.decode(errors="replace"))
            rejection = Message("refused: {code} {answer}", code=str(code), answer=text)
            yield letter, None if code in SUCCESS_CODES else rejection


def _message(office: Office, folder: Path, letter: Letter) -> EmailMessage:
    """Compose a message that attaches the documents and lists their amounts."""
    settings = office.settings
    translator = Translator(settings.language, settings.country, settings.currency)
    message = EmailMessage(STRICT.clone(cte_type="7bit"))
    message["To"] = Address(letter.name, *letter.address.rsplit("@", 1))
    titles = (format_title(replace(item, rehearsal=UNSET), translator) for item in letter.documents)
    body = compose_body(office, letter.name, letter.documents, read_design(office.folder).mail_text)
    set_text(office, message, f"{settings.name}: {', '.join(titles)}", body)
    for document in letter.documents:
        name = f"{document.number}.pdf"
        data = (folder / name).read_bytes()
        message.add_attachment(data, maintype="application", subtype="pdf", filename=name)
    return message


def compose_body(office: Office, name: str, documents: Sequence[Document], own_text: str) -> str:
    """Return the text of the e-mail that carries a member's documents."""
    settings = office.settings
    translator = Translator(settings.language, settings.country, settings.currency)
    pages = [page_of(repair_bics(document), with_payment=False) for document in documents]
    for page, document in zip(pages, documents, strict=True):
        if document.organiser:
            page["title"] += f" ({document.seller.name})"
    return translator.gettext(
        "Hello {name},\n\nattached:\n{documents}\n\n{text}\n\n{community}\n",
        name=name,
        documents="\n".join(f"{page['title']}: {page['due']}, {page['sum']}" for page in pages),
        text=own_text or Message("If you have questions, just reply."),
        community=settings.name,
    )
