"""The mailbox as commands and pages read it, without connecting to its server."""

from gridpact.community.mail_password import has_mail_password
from gridpact.community.mailbox.state import check_mailbox, read_state

__all__ = ["check_mailbox", "has_mail_password", "read_state"]
