"""The community's e-mail account: addresses, and the sending of messages through its server."""

import re
from base64 import b64encode
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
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
    SMTPDataError,
    SMTPNotSupportedError,
    SMTPResponseException,
)
from typing import Self

from gridpact.community.demo_guard import require_real
from gridpact.community.invoicing import Party
from gridpact.community.invoicing.labels import REHEARSAL, mark_rehearsal
from gridpact.community.mail.server.failures import (
    MailFailure,
    defer,
    describe_error,
    explain_error,
    is_temporary,
)
from gridpact.community.office import SETTINGS, Office
from gridpact.community.settings import Mail
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator, join_messages
from gridpact.core.tls import create_tls_context

ENCRYPTED_PORT = 465
"""The port of implicit TLS; all others use STARTTLS."""
TIMEOUT_S = 60
LOCAL_HOSTS = {"localhost", "127.0.0.1", "::1"}
LOST_CONNECTIONS_MAX = 2
"""The number of messages in a row that may lose their connection before the rest is deferred."""
_AUTHENTICATED, _CONTINUE, _CLOSING = 235, 334, 421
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


class Mailer:
    """A context manager that sends messages over one connection, which it renews when necessary.

    It never sleeps, since callers may hold the community's lock. Once the server accepts nothing on
    a new connection either, the remaining messages are deferred without asking it again.

    Raises:
        InputError: the settings have no server or sender, or the community is the demo.
    """

    def __init__(self, office: Office, password: str, now: datetime) -> None:
        self._office, self._password, self._now = office, password, now
        self._sender = _get_sender(office)
        self._server: SMTP | None = None
        self._tried = self._accepted = 0  # on the present connection
        self._lost_in_a_row = 0
        self._has_worked = False
        self._pause: MailFailure | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._disconnect()

    def send(
        self,
        member: Party,
        subject: str,
        text: str,
        *,
        attachments: Sequence[Path] = (),
        before_data: Callable[[], None] = lambda: None,
    ) -> MailFailure | None:
        """Send a message with PDFs, and return None if the server accepted it.

        Args:
            before_data: records the message as unconfirmed just before it leaves; it may run twice.
                The caller removes that record if the message is deferred or rejected.
        Raises:
            InputError: the server rejects the account's settings. This message has not left.
        """
        if not (address := address_of(member)):
            return MailFailure("rejected", Message("no valid e-mail address"))
        if self._pause:
            return self._pause
        data = self._compose(member, subject, text, attachments).as_bytes()
        tried, accepted = self._tried, self._accepted
        failure = self._transmit(address, data, before_data)
        # A limit per connection shows as a temporary error, or as the end of the connection.
        may_be_limit = accepted or (tried and self._server is None)
        if failure and failure.status == "deferred" and may_be_limit and not self._pause:
            self._disconnect()
            failure = self._transmit(address, data, before_data)
        self._lost_in_a_row = 0 if self._server else self._lost_in_a_row + 1
        if self._lost_in_a_row >= LOST_CONNECTIONS_MAX and not self._pause:
            self._pause = defer(Message("closed the connection"))
        return failure

    def _compose(
        self, member: Party, subject: str, text: str, attachments: Sequence[Path]
    ) -> EmailMessage:
        settings, is_rehearsal = self._office.settings, self._office.is_rehearsal
        translator = Translator(settings.language, settings.country)
        message = EmailMessage(STRICT.clone(cte_type="7bit"))
        message["From"] = Address(settings.name, *self._sender.groups())
        message["To"] = Address(member.name, *address_of(member).rsplit("@", 1))
        message["Date"], message["Message-ID"] = self._now, make_msgid(domain=self._sender[2])
        message["Subject"] = mark_rehearsal(subject, translator, is_rehearsal=is_rehearsal)
        notice = f"{translator.render(REHEARSAL)}\n\n" if is_rehearsal else ""
        message.set_content(notice + text)
        for path in attachments:
            message.add_attachment(path.read_bytes(), "application", "pdf", filename=path.name)
        return message

    def _transmit(
        self, address: str, data: bytes, before_data: Callable[[], None]
    ) -> MailFailure | None:
        try:
            server = self._begin()
        except OSError as error:
            return self._fail_to_begin(error)
        try:
            _require_success(*server.rcpt(address))
        except OSError as error:
            return self._fail(error, address)
        before_data()  # outside of `try`, so that a full disk is not taken for a lost connection
        try:
            code, answer = server.data(data)
        except SMTPDataError as error:  # the server has not asked for the text
            return self._fail(error, address)
        except OSError as error:
            return self._give_up(error)
        if 400 <= code < 600:
            return self._fail(SMTPResponseException(code, answer), address)
        if not 200 <= code < 300:
            return self._give_up(SMTPResponseException(code, answer))
        self._accepted += 1
        self._has_worked = True
        return None

    def _begin(self) -> SMTP:
        """Connect if necessary, and name the sender of the next message."""
        if self._server is None:
            mail = self._office.settings.mail
            self._server = _open_connection(mail, self._password, self._sender[2])
        else:
            self._server.rset()
        _require_success(*self._server.mail(self._sender[0]))
        self._tried += 1
        return self._server

    def _fail_to_begin(self, error: OSError) -> MailFailure:
        """Handle an error that is no fault of the message."""
        is_new = not self._tried
        self._disconnect()
        # Settings that have just worked are right. Some providers report their quota with 5xx.
        if is_new and not (self._has_worked or is_temporary(error)):
            raise explain_error(self._office.settings.mail, error) from error
        failure = defer(describe_error(error))
        if is_new:
            self._pause = failure
        return failure

    def _fail(self, error: OSError, address: str) -> MailFailure:
        """Handle an error after which the server certainly does not have the message."""
        if not isinstance(error, SMTPResponseException) or error.smtp_code == _CLOSING:
            self._disconnect()
        # The address is removed so that equal errors can be grouped.
        reason = describe_error(error, without=address)
        if isinstance(error, SMTPResponseException) and error.smtp_code >= 500:
            return MailFailure("rejected", Message("refused: {answer}", answer=reason))
        return defer(reason)

    def _give_up(self, error: OSError) -> MailFailure:
        self._disconnect()
        text = Message(
            "The mail server did not confirm the message ({reason}). It may have arrived.",
            reason=describe_error(error),
        )
        return MailFailure("unconfirmed", text)

    def _disconnect(self) -> None:
        if self._server:
            _close_connection(self._server)
        self._server, self._tried, self._accepted = None, 0, 0


def send_text(
    office: Office,
    member: Party,
    subject: str,
    text: str,
    password: str,
    now: datetime,
    *,
    attachment: Path | None = None,
) -> None:
    """Send one message, optionally with a PDF.

    Raises:
        InputError: as `Mailer`, or the server has not accepted it. The problem's code is then
            `mail_deferred`, `mail_rejected` or `mail_unconfirmed`.
    """
    with Mailer(office, password, now) as mailer:
        failure = mailer.send(member, subject, text, attachments=[attachment] if attachment else [])
    if failure:
        mail = office.settings.mail
        raise InputError([Problem(f"{mail.server}:{mail.port}", failure, f"mail_{failure.status}")])


def _require_success(code: int, answer: bytes) -> None:
    if not 200 <= code < 300:
        raise SMTPResponseException(code, answer)


def _get_sender(office: Office) -> re.Match[str]:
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


def _open_connection(mail: Mail, password: str, own_name: str) -> SMTP:
    """Connect to the mail server and log in, with TLS unless it runs on this machine.

    Raises:
        OSError: the connection or the login failed. The errors of smtplib are of this kind too.
    """
    encrypted = mail.port == ENCRYPTED_PORT
    server = (
        SMTP_SSL(mail.server, mail.port, own_name, timeout=TIMEOUT_S, context=create_tls_context())
        if encrypted
        else SMTP(mail.server, mail.port, own_name, TIMEOUT_S)
    )
    with ExitStack() as on_failure:
        on_failure.enter_context(closing(server))
        if not encrypted and mail.server not in LOCAL_HOSTS:
            server.starttls(context=create_tls_context())
        if mail.user:
            _log_in(server, mail.user, password)
        server.ehlo_or_helo_if_needed()
        on_failure.pop_all()
    return server


def _close_connection(server: SMTP) -> None:
    """End a session. An error at this point does not undo what the server has accepted."""
    with closing(server), suppress(OSError):
        server.quit()


@contextmanager
def connect(mail: Mail, password: str, own_name: str) -> Iterator[SMTP]:
    """Hold a connection, and turn its errors into an InputError."""
    try:
        server = _open_connection(mail, password, own_name)
        try:
            yield server
        finally:
            _close_connection(server)
    except OSError as error:
        raise explain_error(mail, error) from error


def _log_in(server: SMTP, user: str, password: str) -> None:
    """Authenticate. smtplib encodes credentials as ASCII, but RFC 4616 specifies UTF-8."""
    server.ehlo_or_helo_if_needed()
    mechanisms = server.esmtp_features.get("auth", "").upper().split()
    if mechanisms and all("OAUTH" in name for name in mechanisms):
        raise SMTPNotSupportedError(" ".join(["AUTH", *mechanisms]))
    if (user + password).isascii():
        server.login(user, password)
        return

    def encode(text: str) -> str:
        return b64encode(text.encode(errors="surrogateescape")).decode()

    if "PLAIN" in mechanisms:
        code, answer = server.docmd("AUTH PLAIN", encode(f"\0{user}\0{password}"))
    else:
        code, answer = server.docmd("AUTH LOGIN")
        for text in (user, password):
            if code == _CONTINUE:
                code, answer = server.docmd(encode(text))
    if code != _AUTHENTICATED:
        raise SMTPAuthenticationError(code, answer)
