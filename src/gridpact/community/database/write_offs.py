"""The VAT that write-offs take back, kept in step with each member's account.

Every change of the account posts the difference between the right VAT and that posted so far. The
journal has no rates, so a table stores the same postings with their documents and rates.
"""

from __future__ import annotations

from collections import Counter
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.database.journal import REVERSAL, Account, post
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


def register_write_off(db: Connection, entry_id: int, reference: str) -> None:
    """Record that a write-off takes back the VAT that it contains."""
    db.execute(
        "INSERT OR IGNORE INTO taxed_write_offs"
        " SELECT ?, member_id FROM payment_references WHERE reference = ?",
        (entry_id, reference),
    )


def is_taxed(db: Connection, entry_id: int) -> bool:
    """Return whether a write-off takes back VAT, unlike those of versions before 0.3."""
    query = "SELECT 1 FROM taxed_write_offs WHERE entry_id = ?"
    return bool(db.execute(query, (entry_id,)).fetchone())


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
        total = VatTotal(Vat("S", rate), net_cents, vat_cents).multiply(1 if count > 0 else -1)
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
        "SELECT reference, sum(cents) FROM bookings JOIN taxed_write_offs USING (entry_id)"
        " WHERE member_id = ? GROUP BY reference",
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
        "SELECT sum(cents) FROM (SELECT sum(iif(debit = 'members', cents, -cents)) AS cents"
        " FROM journal JOIN payment_references USING (reference) WHERE member_id = ?"
        " GROUP BY reference HAVING NOT max('sellers' IN (debit, credit)))",
        (member,),
    ).fetchone()
    return int(cents or 0)
