"""Write-offs, and the VAT that they take back.

Every change of a member's account posts the difference between the right VAT and that posted so
far. The journal has no rates, so a table stores the same postings with their documents and rates.
"""

from collections import Counter
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.database.accounts import (
    AccountEntry,
    EntryType,
    insert_entries,
    reverse_entries,
)
from gridpact.community.database.journal import CORRECTION, REVERSAL, Account, post
from gridpact.community.database.sales import credit_sellers, select_seller
from gridpact.community.invoicing.types import Document, Vat, VatTotal
from gridpact.community.invoicing.write_offs import split_write_offs

if TYPE_CHECKING:
    from collections.abc import Iterable
    from sqlite3 import Connection


class WriteOffVat(NamedTuple):
    """An amount by which a write-off reduces a document's supply; negative for a reversal."""

    day: date
    voucher: str
    number: str
    total: VatTotal


def insert_write_off(
    db: Connection, voucher_id: int, reference: str, cents: int, day: date, *, with_vat: bool = True
) -> None:
    """Write off an amount; positive cents are the member's debt.

    Args:
        with_vat: whether the write-off takes back the VAT that it contains.
    """
    db.execute("INSERT INTO vouchers VALUES (?)", (voucher_id,))
    if with_vat and not select_seller(db, reference):
        db.execute(
            "INSERT INTO taxed_write_offs"
            " SELECT ?, member_id FROM payment_references WHERE reference = ?",
            (voucher_id, reference),
        )
    insert_entries(
        db, [AccountEntry(EntryType.WRITE_OFF, reference, day, -cents, None, voucher_id)]
    )
    _post_write_off(db, voucher_id, reference, cents, day, "")


def reverse_write_off(db: Connection, voucher_id: int, today: date) -> None:
    """Undo a write-off, with all changes that documents have made to it."""
    query = "SELECT reference, cents, day FROM write_offs WHERE id = ?"
    reference, cents, written = db.execute(query, (voucher_id,)).fetchone()
    day = max(date.fromisoformat(written), today)  # Its month may have been declared since.
    reverse_entries(db, voucher_id, day)
    _post_write_off(db, voucher_id, reference, -cents, day, REVERSAL)


def apply_reductions(db: Connection, document: Document, factor: int) -> None:
    """Lower write-offs by a document's corrections, or raise them again if `factor` is -1."""
    for item in document.write_off_reductions or ():
        rest_cents = abs(item.cents) * (-factor if document.cancels else factor)
        sign = document.sign if item.cents > 0 else -document.sign
        # A write-off that has fallen to zero still counts, so that it can be raised again.
        for voucher_id, cents, written in db.execute(
            "SELECT id, cents, day FROM write_offs"
            " WHERE reference = ? AND cents * ? >= 0 AND NOT is_void ORDER BY id DESC",
            (item.reference, sign),
        ).fetchall():
            if change_cents := sign * min(rest_cents, sign * cents):
                rest_cents -= sign * change_cents
                day, name = max(date.fromisoformat(written), document.issued), item.reference
                causes = document.number, voucher_id
                insert_entries(
                    db, [AccountEntry(EntryType.WRITE_OFF, name, day, change_cents, *causes)]
                )
                _post_write_off(db, voucher_id, name, -change_cents, day, CORRECTION)


def _post_write_off(
    db: Connection, voucher_id: int, reference: str, cents: int, day: date, text: str
) -> None:
    # A confirmed refund holds only for the balance that the person saw.
    db.execute("DELETE FROM refunds WHERE reference = ?", (reference,))
    loss, members = Account.WRITE_OFFS, Account.MEMBERS
    post(db, day, loss, members, cents, reference=reference, source=voucher_id, text=text)
    if select_seller(db, reference):  # The loss is the seller's.
        post(db, day, Account.SELLERS, loss, cents, source=voucher_id, text=text)
    credit_sellers(db, [reference], day, voucher_id)
    update_write_off_vat(db, [reference], day, voucher_id)


def update_write_off_vat(
    db: Connection, references: Iterable[str], day: date, entry_id: int | None = None
) -> None:
    """Post the change of the written-off VAT in the accounts that have these payment references.

    Args:
        entry_id: the entry that has changed. If it is no write-off, the member's latest write-off
            is the voucher.
    """
    for reference in references:
        rows = db.execute(
            "SELECT member_id, entry_id, max(day) AS day FROM payment_references AS owner"
            " JOIN taxed_write_offs USING (member_id) JOIN journal USING (entry_id)"
            " WHERE owner.reference = ? GROUP BY entry_id ORDER BY entry_id IS ?, entry_id",
            (reference, entry_id),
        ).fetchall()
        if rows:
            # A backdated document or payment must not reverse VAT before it was taken back.
            posting_day = max(day, *(date.fromisoformat(row["day"]) for row in rows))
            _post_changes(db, rows[-1]["member_id"], rows[-1]["entry_id"], posting_day)


def select_write_off_vat(db: Connection) -> list[WriteOffVat]:
    """Return the postings, without those that their voucher has reversed on the same day."""
    rows = db.execute(
        "SELECT day, 'E' || entry_id, invoice, rate_permille, net_cents, vat_cents, sum(sign)"
        " FROM write_off_vat GROUP BY 1, 2, 3, 4, 5, 6 ORDER BY min(rowid)"
    )
    postings = []
    for day, voucher, number, rate, net_cents, vat_cents, count in rows:
        vat = Vat("S" if rate else "AE", rate)  # No other supply without a rate is stored.
        total = VatTotal(vat, net_cents, vat_cents).multiply(1 if count > 0 else -1)
        # Equal postings stay apart, because DATEV could round the VAT of their sum differently.
        postings += [WriteOffVat(date.fromisoformat(day), voucher, number, total)] * abs(count)
    return postings


def _post_changes(db: Connection, member: str, entry_id: int, day: date) -> None:
    query = (
        "SELECT number, content FROM invoices WHERE member_id = ? AND issuer = '' ORDER BY sequence"
    )
    documents = {
        number: msgspec.json.decode(content, type=Document)
        for number, content in db.execute(query, (member,))
    }
    written_off = db.execute(
        "SELECT reference, sum(cents) FROM write_offs JOIN taxed_write_offs ON entry_id = id"
        " WHERE member_id = ? AND NOT is_void GROUP BY reference",
        (member,),
    ).fetchall()
    # Whole amounts are reversed and posted anew, because DATEV derives the VAT of each booking.
    changes = Counter[tuple[str, int, int, int]]()
    for number, rate, net_cents, vat_cents, sign in db.execute(
        "SELECT invoice, rate_permille, net_cents, vat_cents, sign FROM write_off_vat"
        " JOIN taxed_write_offs USING (entry_id) WHERE member_id = ?",
        (member,),
    ):
        changes[number, rate, net_cents, vat_cents] -= sign
    issued = list(documents.values())
    for document, total in split_write_offs(issued, dict(written_off), _select_balance(db, member)):
        changes[document.number, total.vat.rate_permille, total.net_cents, total.vat_cents] += 1
    for (number, rate, net_cents, vat_cents), sign in changes.items():
        if sign:
            values = str(day), entry_id, number, rate, net_cents, vat_cents, sign
            db.execute("INSERT INTO write_off_vat VALUES (?, ?, ?, ?, ?, ?, ?)", values)
            document, text = documents[number], REVERSAL if sign < 0 else ""
            account = Account.OUTPUT_VAT if document.kind == "invoice" else Account.INPUT_VAT
            cents = sign * document.sign * vat_cents
            post(db, day, account, Account.WRITE_OFFS, cents, source=entry_id, text=text)


def _select_balance(db: Connection, member: str) -> int:
    """Return the cents that a member owes the community itself, and not a seller."""
    (cents,) = db.execute(
        "SELECT sum(cents) FROM account_entries JOIN payment_references USING (reference)"
        " WHERE member_id = ?"
        " AND reference NOT IN (SELECT reference FROM account_entries WHERE type = 'sale')"
        " AND reference NOT IN (SELECT reference FROM invoices WHERE issuer != '')",
        (member,),
    ).fetchone()
    return int(cents or 0)
