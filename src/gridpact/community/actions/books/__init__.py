"""Actions on the accounts and entries of the books."""

from typing import TYPE_CHECKING

from gridpact.core.lazy_exports import export_lazily

if TYPE_CHECKING:
    from gridpact.community.actions.books.account_balances import SetAccountBalances
    from gridpact.community.actions.books.account_tables import SaveAccountTable
else:
    __getattr__, __dir__ = export_lazily(__name__)

__all__ = ["SaveAccountTable", "SetAccountBalances"]
