"""Documents on their way to members by e-mail, each once.

Before a message goes out its documents are noted. If the server then gives no answer, nobody knows
whether it has the message: the documents wait until a person says that they go again.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from email.headerregistry import Address
from email.message import EmailMessage
from email.policy import SMTP as STRICT
from email.utils import make_msgid
from smtplib import (
    SMTP,
    SMTP_SSL,
    SMTPDataError,
    SMTPException,
    SMTPResponseException,
    SMTPServerDisconnected,
)
from ssl import create_default_context
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.invoicing.pdf import page_of
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.membership.directory import read_people
from gridpact.community.office import SETTINGS, command_line
from gridpact.community.periods.issue_log import DOCUMENTS, read_bills, require_issued
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Translator

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence
    from datetime import datetime
    from pathlib import Path

    from gridpact.community.invoicing import Document, Party
    from gridpact.community.office import Office
    from gridpact.community.settings import Mail

SENT = "sent.json"
ENCRYPTED_PORT = 465
"""Connections to it are encrypted from the start; others are asked for it."""
TIMEOUT_S = 60
HERE = {"localhost", "127.0.0.1", "::1"}
GRANTED = {250, 251}
"""Answers of a server that does what it was asked."""
_ADDRESS = re.compile(r"([\w.!#$%&'*+/=?^`{|}~-]+)@([\w-]+(?:\.[\w-]+)+)", re.ASCII)


class Sent(msgspec.Struct, frozen=True):
    """What is known of a document that went out."""

    number: str
    time: str
    accepted: bool
    """By the server or, on paper, by the member; else the server gave no answer."""


class Letter(NamedTuple):
    """What one member gets."""

    name: str
    address: str
    """Empty where the member table has none, or one that cannot be right."""
    documents: list[Document]
    unanswered: list[str]
    """Numbers of documents of which nobody knows whether they went out."""

    @property
    def numbers(self) -> str:
        """Name the documents."""
        return ", ".join(one.number for one in self.documents)


def address_of(party: Party) -> str:
    """Return an e-mail address, nothing where the member table has none that can be right."""
    address = party.email.strip()
    return address if _ADDRESS.fullmatch(address) else ""


def letters_of(office: Office, period: str, again: Collection[str] = ()) -> list[Letter]:
    """Return what is still to be sent of a period; without an address, all that is to be printed.

    What was cancelled before it went out is left out, as is its cancellation.

    Args:
        again: numbers of documents that go although they did before.
    Raises:
        InputError: the period has no documents, or not all of their pages.
    """
    require_issued(office)
    folder, papers = office.folder / DOCUMENTS / period, read_bills(office, period)
    documents = [(each.member, one) for each in papers for one in each.documents]
    if not all((folder / f"{one.number}.pdf").exists() for _, one in documents) or not documents:
        text = f"run `{command_line('close', office.folder, period)}`"
        raise InputError([Problem(period, f"has no documents, or not all of their pages; {text}")])
    if unknown := sorted(set(again) - {one.number for _, one in documents}):
        raise InputError([Problem("--again", f"{', '.join(unknown)}: no document of {period}")])
    noted = {one.number: one for one in read_list(folder / SENT, Sent)}
    gone = noted.keys() - set(again)
    cancelled = {one.cancels for _, one in documents} - noted.keys() - {""}
    found = []
    for person in read_people(office.folder):
        party = person.member.party
        address = address_of(party)
        own = [one for member, one in documents if member == person.id]
        waiting = [
            one
            for one in own
            if one.number not in gone | cancelled
            # Whoever gets paper may have the cancelled one.
            and not (address and one.cancels in cancelled)
        ]
        lost = [one.number for one in own if one.number in gone and not noted[one.number].accepted]
        if not person.is_forgotten and (waiting or lost):
            found.append(Letter(party.name, address, waiting, lost))
    return found


def by_hand(office: Office, letters: Sequence[Letter]) -> list[Letter]:
    """Return letters that no e-mail can bring: without an address, or all without a server."""
    has_mail = bool(office.settings.mail.server)
    return [one for one in letters if one.documents and not (has_mail and one.address)]


def hand_over(office: Office, period: str, letters: Sequence[Letter], now: datetime) -> None:
    """Note that members have these documents, so that they are not to be sent any more."""
    path = office.folder / DOCUMENTS / period / SENT
    numbers = [one.number for letter in letters for one in letter.documents]
    given = [Sent(one, f"{now:%Y-%m-%d %H:%M}", accepted=True) for one in numbers]
    write_list(path, [*read_list(path, Sent), *given])


def send_letters(
    office: Office, period: str, letters: Sequence[Letter], password: str, now: datetime
) -> Iterator[tuple[Letter, str]]:
    """Send letters; give each with what was wrong, nothing where the server took it.

    Raises:
        InputError: the settings lack something, or the server cannot be reached, does not let the
            community in or hangs up. What it has not got goes next time.
    """
    mail, sender = office.settings.mail, _sender_of(office)
    folder = office.folder / DOCUMENTS / period
    messages = [_message(office, folder, letter) for letter in letters]
    with _connected(mail, password, sender[2]) as server:
        for letter, message in zip(letters, messages, strict=True):
            message["From"] = Address(office.settings.name, *sender.groups())
            message["Date"], message["Message-ID"] = now, make_msgid(domain=sender[2])
            server.rset()
            code, answer = server.mail(sender[0])
            if code not in GRANTED:  # it would say the same to each member
                raise SMTPResponseException(code, answer.decode(errors="replace"))
            code, answer = server.rcpt(letter.address)
            if code in GRANTED:
                own = [one.number for one in letter.documents]
                others = [one for one in read_list(folder / SENT, Sent) if one.number not in own]
                sent = [Sent(one, f"{now:%Y-%m-%d %H:%M}", accepted=False) for one in own]
                write_list(folder / SENT, [*others, *sent])
                try:
                    code, answer = server.data(message.as_bytes())
                except SMTPDataError as error:
                    code, answer = error.smtp_code, str(error.smtp_error).encode()
                sent = [msgspec.structs.replace(one, accepted=True) for one in sent]
                write_list(folder / SENT, [*others, *sent] if code in GRANTED else others)
            # Without the address, so that who refuses all says the same of each.
            own_address = rf"<?{re.escape(letter.address)}>?\W*"
            text = re.sub(own_address, "", answer.decode(errors="replace"))
            yield letter, "" if code in GRANTED else f"refused: {code} {text}"


def send_text(
    office: Office, member: Party, subject: str, text: str, password: str, now: datetime
) -> None:
    """Send a message without documents.

    Raises:
        InputError: as `send_letters`, or the server refused it.
    """
    sender = _sender_of(office)
    message = EmailMessage(STRICT.clone(cte_type="7bit"))
    message["From"] = Address(office.settings.name, *sender.groups())
    message["To"] = Address(member.name, *address_of(member).rsplit("@", 1))
    message["Subject"], message["Date"] = subject, now
    message["Message-ID"] = make_msgid(domain=sender[2])
    message.set_content(text)
    with _connected(office.settings.mail, password, sender[2]) as server:
        server.send_message(message)


def _sender_of(office: Office) -> re.Match[str]:
    """Return the parts of the address that sends, if there is a server for it."""
    mail = office.settings.mail
    sender = _ADDRESS.fullmatch(mail.sender or office.settings.sender.email)
    if not mail.server or sender is None:
        text = "has no server in [mail]" if sender else "has no sender in [mail] that is an address"
        raise InputError([Problem(SETTINGS, f"{text}; the community's e-mail program shows it")])
    return sender


def _message(office: Office, folder: Path, letter: Letter) -> EmailMessage:
    """Write a message with its documents, and say for each what happens with the money."""
    settings = office.settings
    pages = [page_of(one) for one in letter.documents]
    lines = "\n".join(f"{page['title']}: {page['due']}, {page['sum']}" for page in pages)
    translator = Translator(settings.language, settings.country, settings.currency)
    message = EmailMessage(STRICT.clone(cte_type="7bit"))
    message["To"] = Address(letter.name, *letter.address.rsplit("@", 1))
    message["Subject"] = f"{settings.name}: {', '.join(page['title'] for page in pages)}"
    body = translator.gettext(
        "Hello {name},\n\nattached:\n{documents}\n\n"
        "If you have questions, just reply.\n\n{community}\n",
        name=letter.name,
        documents=lines,
        community=settings.name,
    )
    message.set_content(body)
    for one in letter.documents:
        name = f"{one.number}.pdf"
        data = (folder / name).read_bytes()
        message.add_attachment(data, maintype="application", subtype="pdf", filename=name)
    return message


@contextmanager
def _connected(mail: Mail, password: str, own_name: str) -> Iterator[SMTP]:
    """Connect to the server that sends e-mail: encrypted, unless it is this machine."""
    tls, encrypted = create_default_context(), mail.port == ENCRYPTED_PORT
    text = f"see [mail] in {SETTINGS} and the password, which --password-file names"
    try:
        server = (
            SMTP_SSL(mail.server, mail.port, own_name, timeout=TIMEOUT_S, context=tls)
            if encrypted
            else SMTP(mail.server, mail.port, own_name, TIMEOUT_S)
        )
        with server:
            if not encrypted and mail.server not in HERE:
                server.starttls(context=tls)
            if mail.user:
                server.login(mail.user, password)
            server.ehlo_or_helo_if_needed()
            yield server
    except SMTPServerDisconnected:
        text = "hung up; run the command again, and it sends what is left"
    except SMTPResponseException as error:
        answer = error.smtp_error
        answer = answer.decode(errors="replace") if isinstance(answer, bytes) else answer
        text = f"{error.smtp_code} {answer}; {text}"
    except (SMTPException, OSError) as error:
        text = f"{error}; {text}"
    else:
        return
    raise InputError([Problem(f"{mail.server}:{mail.port}", text)])
