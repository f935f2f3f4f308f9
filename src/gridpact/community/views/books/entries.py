"""Enter, categorize, reverse and list income and costs that have no invoice."""

from collections import defaultdict
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Literal

from gridpact.community.database.journal import Account

if TYPE_CHECKING:
    from gridpact.community.views.books.records import Records

EntryState = Literal["income", "cost", "neutral", "unassigned", "possible_duplicate", "reversed"]
STATES: dict[Account, EntryState] = {
    Account.SUSPENSE: "unassigned",
    Account.NEUTRAL: "neutral",
    Account.OTHER_INCOME: "income",
    Account.OTHER_COSTS: "cost",
}


@dataclass(frozen=True, slots=True)
class Category:
    """The bookkeeping category and VAT rate of income or a cost that has no invoice."""

    name: str
    vat_permille: int = 0
    is_neutral: bool = False


@dataclass(frozen=True, slots=True)
class EntryRow:
    """A bank or cash entry that pays no invoice. A positive amount was received."""

    voucher: str
    day: date
    cents: int
    state: EntryState
    category: str
    vat_permille: int
    text: str


def list_entries(records: Records) -> list[EntryRow]:
    """Return the bank and cash entries that belong to no invoice, in order of day."""
    balances: dict[tuple[str, Account], int] = defaultdict(int)
    for row in records.journal:
        balances[row.voucher, row.debit] += row.cents
        balances[row.voucher, row.credit] -= row.cents
    rows = []
    for voucher, entry in records.entries.items():
        states = [state for account, state in STATES.items() if balances[voucher, account]]
        if entry.is_reversed or entry.is_possible_duplicate:
            states = ["reversed" if entry.is_reversed else "possible_duplicate"]
        if states:
            details = entry.category, entry.vat_permille, entry.text
            rows.append(EntryRow(voucher, entry.day, entry.cents, states[0], *details))
    return rows
