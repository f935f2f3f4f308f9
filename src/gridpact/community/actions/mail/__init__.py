"""Actions that write to all members, or fetch files from the mailbox."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.mail.mailbox import FetchMail
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = ["FetchMail"]
