"""The balances that members bring from another program. They are rows of the journal only."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING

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


def select_opening_balances(db: Connection) -> dict[str, Amount]:
    """Return the opening balances by member id; positive if the member owes the amount."""
    rows = db.execute(
        "SELECT member_id, sum(iif(debit = 'members', cents, -cents)), max(day)"
        " FROM journal JOIN payment_references USING (reference) WHERE text = ? GROUP BY 1",
        (OPENING_BALANCE,),
    )
    return {member: Amount(cents, date.fromisoformat(day)) for member, cents, day in rows}


def post_opening_balance(db: Connection, member: str, change_cents: int, day: date) -> None:
    """Change a member's opening balance. It is neither income nor a cost, and has no VAT."""
    reference = make_opening_reference(member)
    db.execute("INSERT OR IGNORE INTO payment_references VALUES (?, ?)", (reference, member))
    debit, credit = Account.MEMBERS, Account.NEUTRAL
    post(db, day, debit, credit, change_cents, reference=reference, text=OPENING_BALANCE)
