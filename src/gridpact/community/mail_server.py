"""The community's e-mail account: addresses, the connection to its server, and single messages."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime
from email.headerregistry import Address
from email.message import EmailMessage
from email.policy import SMTP as STRICT
from email.utils import make_msgid
from pathlib import Path
from smtplib import (
    SMTP,
    SMTP_SSL,
    SMTPAuthenticationError,
    SMTPException,
    SMTPResponseException,
    SMTPServerDisconnected,
)
from ssl import SSLError, create_default_context

from gridpact.community.demo_guard import require_real
from gridpact.community.invoicing import Party
from gridpact.community.invoicing.labels import REHEARSAL, mark_rehearsal
from gridpact.community.office import SETTINGS, Office
from gridpact.community.settings import Mail
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator, join_messages, verbatim

ENCRYPTED_PORT = 465
"""The port of implicit TLS; all others use STARTTLS."""
TIMEOUT_S = 60
LOCAL_HOSTS = {"localhost", "127.0.0.1", "::1"}
_AUTHENTICATED, _CONTINUE = 235, 334
_ADDRESS = re.compile(r"([\w.!#$%&'*+/=?^`{|}~-]+)@([\w-]+(?:\.[\w-]+)+)", re.ASCII)


def address_of(party: Party) -> str:
    """Return the first of a party's e-mail addresses, or an empty text if it is invalid."""
    local_part, _, domain = re.split("[;,]", party.email)[0].strip().partition("@")
    try:
        # Python implements IDNA 2003, which would turn ß into ss and so name another domain.
        address = f"{local_part}@{domain if 'ß' in domain else domain.encode('idna').decode()}"
    except UnicodeError:
        return ""
    return address if _ADDRESS.fullmatch(address) else ""


def send_text(
    office: Office,
    member: Party,
    subject: str,
    text: str,
    password: str,
    now: datetime,
    *,
    attachment: Path | None = None,
    on_connected: Callable[[], None] = lambda: None,
) -> None:
    """Send one message, optionally with a PDF; `on_connected` runs just before it is sent.

    Raises:
        InputError: as `send_letters`, or the server refused it.
    """
    sender = get_sender(office)
    message = EmailMessage(STRICT.clone(cte_type="7bit"))
    message["From"] = Address(office.settings.name, *sender.groups())
    message["To"] = Address(member.name, *address_of(member).rsplit("@", 1))
    message["Date"] = now
    message["Message-ID"] = make_msgid(domain=sender[2])
    set_text(office, message, subject, text)
    if attachment:
        message.add_attachment(
            attachment.read_bytes(), "application", "pdf", filename=attachment.name
        )
    with connect(office.settings.mail, password, sender[2]) as server:
        on_connected()
        server.send_message(message)


def get_sender(office: Office) -> re.Match[str]:
    """Return the sender's local part and domain, after checking the mail settings."""
    require_real(office.folder)
    mail = office.settings.mail
    sender = _ADDRESS.fullmatch(mail.sender or office.settings.sender.email)
    if not mail.server or sender is None:
        text = (
            Message("has no server in [mail]")
            if sender
            else Message("has no valid sender address in [mail]")
        )
        remedy = Message("copy it from the community's e-mail program")
        raise InputError([Problem(SETTINGS, join_messages("; ", text, remedy))])
    return sender


def set_text(office: Office, message: EmailMessage, subject: str, text: str) -> None:
    """Set subject and text; in a rehearsal both begin by saying so."""
    translator = Translator(office.settings.language, office.settings.country)
    message["Subject"] = mark_rehearsal(subject, translator, is_rehearsal=office.is_rehearsal)
    notice = f"{translator.render(REHEARSAL)}\n\n" if office.is_rehearsal else ""
    message.set_content(notice + text)


def _log_in(server: SMTP, user: str, password: str) -> None:
    """Authenticate. smtplib encodes credentials as ASCII, but RFC 4616 specifies UTF-8."""
    if (user + password).isascii():
        server.login(user, password)
        return

    def encode(text: str) -> str:
        return b64encode(text.encode(errors="surrogateescape")).decode()

    server.ehlo_or_helo_if_needed()
    if "PLAIN" in server.esmtp_features.get("auth", "").upper().split():
        code, answer = server.docmd("AUTH PLAIN", encode(f"\0{user}\0{password}"))
    else:
        code, answer = server.docmd("AUTH LOGIN")
        for text in (user, password):
            if code == _CONTINUE:
                code, answer = server.docmd(encode(text))
    if code != _AUTHENTICATED:
        raise SMTPAuthenticationError(code, answer)


@contextmanager
def connect(mail: Mail, password: str, own_name: str) -> Iterator[SMTP]:
    """Connect to the mail server, with TLS unless it runs on this machine."""
    tls, encrypted = create_default_context(), mail.port == ENCRYPTED_PORT
    remedy = verbatim(
        f"see [mail] in {SETTINGS} and the password, which --password-file names"
    ).in_browser(Message("check the e-mail account in the settings"))
    try:
        server = (
            SMTP_SSL(mail.server, mail.port, own_name, timeout=TIMEOUT_S, context=tls)
            if encrypted
            else SMTP(mail.server, mail.port, own_name, TIMEOUT_S)
        )
        with server:
            if not encrypted and mail.server not in LOCAL_HOSTS:
                server.starttls(context=tls)
            if mail.user:
                _log_in(server, mail.user, password)
            server.ehlo_or_helo_if_needed()
            yield server
    except SMTPServerDisconnected:
        fault = Message("closed the connection")
        remedy = verbatim("run the command again to send the rest").in_browser(
            Message("send again to deliver the rest")
        )
    except SMTPResponseException as error:
        answer = error.smtp_error
        answer = answer.decode(errors="replace") if isinstance(answer, bytes) else answer
        fault = verbatim(f"{error.smtp_code} {answer}")
        if isinstance(error, SMTPAuthenticationError):
            fault = verbatim(str(fault)).in_browser(
                Message("The mail server rejects the name or the password ({answer})", answer=fault)
            )
    except (SMTPException, OSError) as error:
        fault = verbatim(str(error)).in_browser(
            Message(
                "The encrypted connection to the mail server failed ({error})", error=str(error)
            )
            if isinstance(error, SSLError)
            else Message("The connection to the mail server failed ({error})", error=str(error))
        )
    else:
        return
    raise InputError([Problem(f"{mail.server}:{mail.port}", join_messages("; ", fault, remedy))])
