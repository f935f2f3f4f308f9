"""Tables of cash entries, and of the categories of all income and costs without an invoice."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.journal import Account, CashEntryId, post

if TYPE_CHECKING:
    from sqlite3 import Connection

_CATEGORY_ACCOUNTS = (Account.OUTPUT_VAT, Account.INPUT_VAT, Account.NEUTRAL)
"""Accounts to which a category moves a part of other income or costs."""


class Entry(NamedTuple):
    """A bank entry or a cash entry."""

    voucher: str
    """`E` for the bank or `C` for cash, followed by the entry's id."""
    day: date
    cents: int
    """The amount; positive if the community received it."""
    text: str
    category: str
    vat_permille: int
    is_return: bool
    is_reversed: bool
    is_possible_duplicate: bool
    """Whether this may duplicate another bank entry, which keeps it out of the journal."""

    @property
    def is_cash(self) -> bool:
        """Whether this is a cash entry."""
        return self.voucher[0] == "C"

    @property
    def keys(self) -> tuple[int | None, int | None]:
        """The id of the bank entry and the id of the cash entry, one of which is None."""
        number = int(self.voucher[1:])
        return (None, number) if self.is_cash else (number, None)


def select_vouchers(db: Connection) -> dict[str, Entry]:
    """Return all bank and cash entries, by voucher."""
    rows = db.execute(
        "SELECT 'E' || id, day, cents, text, category, vat_permille, reason != '', 0,"
        " state = 'possible_duplicate'"
        " FROM voucher_list LEFT JOIN categories ON entry_id = id UNION ALL"
        " SELECT 'C' || id, day, cents, text, category, vat_permille, 0, is_reversed, 0"
        " FROM cash_entries LEFT JOIN categories ON cash_entry_id = id ORDER BY day"
    )
    return {
        key: Entry(
            key, date.fromisoformat(day), cents, text, name or "", rate or 0, *map(bool, flags)
        )
        for key, day, cents, text, name, rate, *flags in rows
    }


def insert_cash_entry(db: Connection, day: date, cents: int, text: str) -> str:
    """Store and post a cash entry without a category, and return its voucher."""
    values = (str(day), cents, text)
    query = "INSERT INTO cash_entries VALUES (NULL, ?, ?, ?, 0) RETURNING id"
    ((row_id,),) = db.execute(query, values)
    post(db, day, Account.CASH, _main_account(cents), cents, source=CashEntryId(row_id))
    return f"C{row_id}"


def save_category(
    db: Connection, entry: Entry, category: str, vat_permille: int, *, is_neutral: bool
) -> None:
    """Store an entry's category, and post any change of its VAT or of its account."""
    db.execute("REPLACE INTO categories VALUES (?, ?, ?, ?)", (*entry.keys, category, vat_permille))
    balances = select_balances(db, entry)
    # This is the entry's amount without any bank charge. It includes the VAT.
    cents = -sum(balances[key] for key in (_main_account(entry.cents), *_CATEGORY_ACCOUNTS))
    gross_permille = 1000 + vat_permille
    vat_cents = (2 * abs(cents) * vat_permille + gross_permille) // (2 * gross_permille)  # half up
    targets = {
        Account.OUTPUT_VAT: -vat_cents if cents > 0 else 0,
        Account.INPUT_VAT: vat_cents if cents < 0 else 0,
        Account.NEUTRAL: -cents if is_neutral else 0,
    }
    _post_differences(db, entry, targets)


def reverse_cash_entry(db: Connection, entry: Entry) -> None:
    """Post the opposite of a cash entry on its own day."""
    db.execute("UPDATE cash_entries SET is_reversed = 1 WHERE id = ?", entry.keys[1:])
    _post_differences(db, entry, dict.fromkeys((*_CATEGORY_ACCOUNTS, Account.CASH), 0))


def select_balances(db: Connection, entry: Entry) -> dict[Account, int]:
    """Sum a bank or cash entry's journal postings by account, in cents; a debit is positive."""
    balances = dict.fromkeys(Account, 0)
    query = "SELECT debit, credit, cents FROM journal WHERE entry_id = ? OR cash_entry_id = ?"
    for debit, credit, cents in db.execute(query, entry.keys):
        balances[debit] += cents
        balances[credit] -= cents
    return balances


def _post_differences(db: Connection, entry: Entry, targets: dict[Account, int]) -> None:
    balances, (bank_id, cash_id) = select_balances(db, entry), entry.keys
    main = _main_account(entry.cents)
    for account, target_cents in targets.items():
        cents = target_cents - balances[account]
        post(
            db, entry.day, account, main, cents, source=CashEntryId(cash_id) if cash_id else bank_id
        )


def _main_account(cents: int) -> Account:
    return Account.OTHER_INCOME if cents > 0 else Account.OTHER_COSTS
