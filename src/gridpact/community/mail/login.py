"""Recognition of e-mail providers that do not accept an account's password. Source: [MAILLOGIN]."""

import re

from gridpact.core.text.translation import Message

_PASSWORDS_OFF = re.compile(
    r"basic ?auth|SmtpClientAuthentication is disabled|security defaults"
    r"|^LOGINDISABLED$|^AUTH( XOAUTH2| OAUTHBEARER)+$",
    re.IGNORECASE,
)
"""Microsoft's answers, and the announcements of IMAP and SMTP servers that take no password."""
_MICROSOFT_IMAP = {"outlook.office365.com", "outlook.office.com", "imap-mail.outlook.com"}
"""These may answer the right password with no more than "LOGIN failed"."""
_APP_PASSWORD = re.compile(r"app(lication)?[- ](specific )?password", re.IGNORECASE)


def explain_rejected_password(server: str, answer: str) -> Message | None:
    """Name the remedy if typing the password again cannot help; otherwise return None."""
    if _PASSWORDS_OFF.search(answer) or server.lower() in _MICROSOFT_IMAP:
        return Message(
            "The provider has turned off signing in with a password ({answer}), and gridpact "
            "cannot sign in with OAuth. Use an account at a provider that accepts passwords or "
            "app passwords, such as the host of the community's website.",
            answer=answer,
        )
    if _APP_PASSWORD.search(answer):
        return Message(
            "The provider does not accept the account's own password from other programs "
            "({answer}). Create an app password in the account's security settings, and use "
            "that instead.",
            answer=answer,
        )
    return None
