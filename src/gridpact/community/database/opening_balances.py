"""The amounts on members' accounts without a document: opening balances, payments on account."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.database.accounts import (
    AccountEntry,
    EntryType,
    insert_entries,
    insert_reference,
)
from gridpact.community.database.journal import Account, post
from gridpact.community.database.sales import Amount
from gridpact.community.invoicing.references import make_reference

if TYPE_CHECKING:
    from sqlite3 import Connection

OPENING_BALANCE = "opening balance"
"""The text of an opening balance, in the journal and on the ledger."""


def name_opening_balance(member: str) -> str:
    """Return the name that stands for a member's opening balance in place of a document number."""
    return f"opening-{member}"


def make_opening_reference(member: str) -> str:
    """Return the payment reference of a member's opening balance."""
    return make_reference(name_opening_balance(member))


def name_account(member: str) -> str:
    """Return the name that stands for a member's payments on account in place of a number."""
    return f"account-{member}"


def make_account_reference(member: str) -> str:
    """Return the payment reference of a member's payments on account."""
    return make_reference(name_account(member))


def parse_account_reference(reference: str) -> str:
    """Return the member whose payments on account have this reference, or an empty text."""
    member = reference[4:].removeprefix("ACCOUNT").lower()
    return member if "ACCOUNT" in reference and reference == make_account_reference(member) else ""


def select_accounts(db: Connection) -> dict[str, date]:
    """Return the day of each member's latest payment on account."""
    rows = db.execute(
        "SELECT member_id, max(day) FROM account_entries JOIN payment_references USING (reference)"
        " WHERE type = 'payment_on_account' GROUP BY 1"
    )
    return {member: date.fromisoformat(day) for member, day in rows}


def select_opening_balances(db: Connection) -> dict[str, Amount]:
    """Return the opening balances by member id; positive if the member owes the amount."""
    rows = db.execute(
        "SELECT member_id, sum(cents), max(day) FROM account_entries"
        " JOIN payment_references USING (reference) WHERE type = 'opening_balance' GROUP BY 1"
    )
    return {member: Amount(cents, date.fromisoformat(day)) for member, cents, day in rows}


def post_opening_balance(db: Connection, member: str, change_cents: int, day: date) -> None:
    """Change a member's opening balance. It is neither income nor a cost, and has no VAT."""
    reference = make_opening_reference(member)
    insert_reference(db, reference, member)
    insert_entries(db, [AccountEntry(EntryType.OPENING_BALANCE, reference, day, change_cents)])
    debit, credit = Account.MEMBERS, Account.NEUTRAL
    post(db, day, debit, credit, change_cents, reference=reference, text=OPENING_BALANCE)
