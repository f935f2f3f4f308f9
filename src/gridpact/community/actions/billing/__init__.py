"""Actions that issue, cancel and deliver a period's documents."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.billing.documents import (
        CancelDocument,
        ClosePeriod,
        SendDocuments,
    )
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = ["CancelDocument", "ClosePeriod", "SendDocuments"]
