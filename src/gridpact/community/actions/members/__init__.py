"""Actions on members, their details and their erasure."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.members.edits import ImportMembers
    from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = ["ImportMembers", "SetSupplierPrices"]
