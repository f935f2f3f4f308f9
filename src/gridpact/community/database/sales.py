"""Payments of invoices that an organiser issues in sellers' names.

An invoice that is paid through the organiser debits the buyer and credits `Account.SELLERS`. Only
the part that is collected moves on to the seller's sales account, which is one payment reference
for all of its invoices. A returned debit or a refund thus reduces the seller's next payout. Sellers
report the payments of direct invoices themselves.
"""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.accounts import (
    AccountEntry,
    EntryType,
    insert_entries,
    insert_reference,
)
from gridpact.community.database.journal import Account, post
from gridpact.community.invoicing.references import make_reference

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping
    from sqlite3 import Connection

_RECEIVED = "cents * ((debit IN ('bank', 'cash')) - (credit IN ('bank', 'cash')))"
"""SQL expression for the cents that a journal row adds to bank or cash."""


class Amount(NamedTuple):
    """A sum of payments, with the day on which it last changed."""

    cents: int
    day: date


def make_sales_reference(seller: str) -> str:
    """Return the payment reference of a seller's sales account, from its id on the ledger."""
    return make_reference(f"SALES{seller}")


def select_seller(db: Connection, reference: str) -> str:
    """Return the id of the member in whose name a reference is invoiced, or an empty text."""
    row = db.execute("SELECT issuer FROM invoices WHERE reference = ?", (reference,)).fetchone()
    return str(row["issuer"]) if row else ""


def select_collected(db: Connection, seller: str, set_offs: Mapping[str, int]) -> dict[str, Amount]:
    """Return what the organiser has collected for a seller, by the reference of the buyer."""
    query = (
        "SELECT DISTINCT reference FROM invoices JOIN journal USING (reference) WHERE issuer = ?"
    )
    names = (name for (name,) in db.execute(query, (seller,)))
    return {name: _select_collected(db, name, set_offs.get(name, 0)) for name in names}


def _select_collected(db: Connection, reference: str, set_off_cents: int) -> Amount:
    """Return the money received on a buyer's reference, less any that goes back to the buyer.

    An overpayment thus does not count, and a negative invoice counts from the day of issue.
    """
    day, open_cents, paid_cents = db.execute(
        f"SELECT max(day), sum(iif(debit = 'members', cents, -cents)), sum({_RECEIVED})"  # noqa: S608
        " FROM journal WHERE reference = ?",
        (reference,),
    ).fetchone()
    if day is None:
        return Amount(0, date.min)
    return Amount(paid_cents + min(open_cents, set_off_cents), date.fromisoformat(day))


def select_credited(db: Connection, seller: str) -> Amount | None:
    """Return the total that was credited to a seller's sales account; None if it has no posting."""
    cents, day = db.execute(
        "SELECT -sum(cents), max(day) FROM account_entries WHERE reference = ? AND type = 'sale'",
        (make_sales_reference(seller),),
    ).fetchone()
    return Amount(cents, date.fromisoformat(day)) if day else None


def select_paid_out(db: Connection, seller: str) -> int:
    """Return the cents that were paid out to a seller, less those that came back."""
    (cents,) = db.execute(
        f"SELECT coalesce(-sum({_RECEIVED}), 0) FROM journal WHERE reference = ?",  # noqa: S608
        (make_sales_reference(seller),),
    ).fetchone()
    return int(cents)


def credit_sellers(db: Connection, references: Iterable[str], day: date, source: str | int) -> None:
    """Bring the sales accounts of these references' sellers to the total that was collected.

    A buyer has one account with each seller, so an excess counts towards its other invoices.
    """
    for seller in sorted({select_seller(db, name) for name in references} - {""}):
        accounts = db.execute(
            f"SELECT sum({_RECEIVED}) + min(0, sum(iif(debit = 'members', cents, -cents)))"  # noqa: S608
            " FROM journal JOIN payment_references USING (reference) WHERE reference IN"
            " (SELECT reference FROM invoices WHERE issuer = ?) GROUP BY member_id",
            (seller,),
        )
        cents = sum(collected_cents for (collected_cents,) in accounts)
        cents -= credited.cents if (credited := select_credited(db, seller)) else 0
        reference = make_sales_reference(seller)
        insert_reference(db, reference, seller)
        causes = (source, None) if isinstance(source, str) else (None, source)
        insert_entries(db, [AccountEntry(EntryType.SALE, reference, day, -cents, *causes)])
        post(db, day, Account.SELLERS, Account.MEMBERS, cents, reference=reference, source=source)


def select_direct_payments(db: Connection) -> dict[str, Amount]:
    """Return the payments that sellers have reported, by reference."""
    cents: dict[str, int] = defaultdict(int)
    payments = {}
    for row in db.execute("SELECT * FROM direct_payments ORDER BY id"):
        reference = row["reference"]
        cents[reference] += row["cents"]
        payments[reference] = Amount(cents[reference], date.fromisoformat(row["day"]))
    return payments


def insert_direct_payment(db: Connection, reference: str, cents: int, day: date) -> None:
    """Store a seller's report of a payment."""
    db.execute("INSERT INTO direct_payments VALUES (NULL, ?, ?, ?)", (reference, str(day), cents))


def delete_direct_payment(db: Connection, reference: str) -> None:
    """Remove the latest report for a reference."""
    db.execute(
        "DELETE FROM direct_payments"
        " WHERE id = (SELECT max(id) FROM direct_payments WHERE reference = ?)",
        (reference,),
    )
