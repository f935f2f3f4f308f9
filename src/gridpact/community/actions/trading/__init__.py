"""Actions on a market's terms, and on its members' agents and devices."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.trading.terms import ChangeTerms
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = ["ChangeTerms"]
