"""The errors of an SMTP server and of the connection to it, and their meaning (RFC 5321)."""

import re
from smtplib import (
    SMTPAuthenticationError,
    SMTPException,
    SMTPNotSupportedError,
    SMTPResponseException,
    SMTPServerDisconnected,
)
from ssl import SSLEOFError, SSLError
from typing import Literal

from gridpact.community.findings import Finding, Level
from gridpact.community.mail.login import explain_rejected_password
from gridpact.community.office import SETTINGS
from gridpact.community.settings import Mail
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, join_messages, verbatim
from gridpact.core.tls import explain_certificate_error

Status = Literal["deferred", "rejected", "unconfirmed"]


class MailFailure(Message):
    """The reason why the mail server has not accepted a message.

    A `deferred` message was not sent and can be tried again as it is. A `rejected` one was not sent
    and will fail again. An `unconfirmed` one may have been sent, so only a person may repeat it.
    """

    def __init__(self, status: Status, reason: Message) -> None:
        super().__init__("{reason}", reason=reason)
        self.status = status

    def to_finding(self, name: str) -> Finding:
        """Return a warning that names the recipient, with a code such as `mail_deferred`."""
        text = Message("Not sent to {name}: {error}", name=name, error=self)
        if self.status == "unconfirmed":
            text = join_messages(": ", name, self)
        return Finding(f"mail_{self.status}", Level.WARNING, text)


def defer(reason: Message) -> MailFailure:
    """Return the failure of a message that can be tried again."""
    text = Message(
        "The mail server does not take the message at present ({reason}). "
        "It can be sent again later.",
        reason=reason,
    )
    return MailFailure("deferred", text)


def is_temporary(error: OSError) -> bool:
    """Tell whether a later attempt with the same settings may succeed."""
    if isinstance(error, SMTPResponseException):
        return 400 <= error.smtp_code < 500
    is_lost = isinstance(error, SMTPServerDisconnected | SSLEOFError)
    return is_lost or not isinstance(error, SMTPException | SSLError)


def describe_error(error: OSError, without: str = "") -> Message:
    """Return the server's answer, without a given address, or the fault of the connection."""
    if isinstance(error, SMTPServerDisconnected):
        return Message("closed the connection")
    if isinstance(error, SMTPResponseException):
        answer = error.smtp_error
        answer = answer.decode(errors="replace") if isinstance(answer, bytes) else answer
        if without:
            answer = re.sub(rf"<?{re.escape(without)}>?\W*", "", answer)
        answer = " ".join(f"{error.smtp_code} {answer}".split())
        if isinstance(error, SMTPAuthenticationError) and not is_temporary(error):
            return verbatim(answer).in_browser(
                Message(
                    "The mail server rejects the name or the password ({answer})", answer=answer
                )
            )
        return verbatim(answer)
    return verbatim(str(error)).in_browser(
        Message("The encrypted connection to the mail server failed ({error})", error=str(error))
        if isinstance(error, SSLError)
        else Message("The connection to the mail server failed ({error})", error=str(error))
    )


def explain_error(mail: Mail, error: OSError) -> InputError:
    """Return an error that names the server, the fault and the remedy."""
    remedy = verbatim(
        f"see [mail] in {SETTINGS} and the password, which --password-file names"
    ).in_browser(Message("check the e-mail account in the settings"))
    if is_temporary(error):
        remedy = Message("try again later")
    text = explain_certificate_error(error) or join_messages("; ", describe_error(error), remedy)
    if isinstance(error, SMTPAuthenticationError | SMTPNotSupportedError):
        answer = str(describe_error(error))
        text = explain_rejected_password(mail.server, answer) or text
    return InputError([Problem(f"{mail.server}:{mail.port}", text)])
