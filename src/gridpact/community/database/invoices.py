"""Tables of issued invoices and credit notes, and of the references under which they are paid."""

from collections import defaultdict
from datetime import date
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.accounts import (
    insert_entries,
    insert_reference,
    list_document_entries,
    reverse_entries,
)
from gridpact.community.database.journal import Account, post, select_locked_year
from gridpact.community.database.sales import credit_sellers
from gridpact.community.database.write_offs import apply_reductions, update_write_off_vat
from gridpact.community.invoicing.references import parse_serial
from gridpact.community.invoicing.types import Document, Line
from gridpact.core.codec import sha256
from gridpact.core.model import BillLine
from gridpact.ledger.days.types import issued_key
from gridpact.ledger.supply.bills import parse_seller

if TYPE_CHECKING:
    from collections.abc import Collection
    from sqlite3 import Connection


class ClosedBill(msgspec.Struct, frozen=True):
    """The documents of one bill of a member, as `documents/PERIOD/issued.json` lists them."""

    member: str
    first_number: int
    documents: list[Document]
    proof: bytes
    """Proof of the bill, in the format that `gridpact verify` reads."""
    bill: str = ""
    """The bill's name on the ledger, such as `2026-11.cancelled-2026-0001`; empty if the period."""
    moved: list[BillLine] = []
    """Lines of other bills on the ledger that are invoiced on this bill's documents."""
    deferred: list[BillLine] = []
    """Lines of this bill that belong to another period since the period length was changed."""
    source_proofs: list[bytes] = []
    """Proofs of the bills of a former period length from which lines were moved here.

    With a witness, those of the bills' provenance entries follow. On validators, those of the
    parties' identities come last.
    """

    @property
    def seller(self) -> str:
        """The member in whose name the documents are; empty for the community's own."""
        return parse_seller(self.bill)

    @property
    def replaced_number(self) -> str:
        """The cancelled document that the bill replaces, with or without a document of its own."""
        return self.bill.partition(".replaced-")[2]

    def issued_as(self, period: str) -> str:
        """Return the key of the ledger entry that holds the document numbers."""
        return issued_key(self.member, self.bill or period)


_DECODED_MAX = 2**15
_decoded: dict[bytes, Document] = {}
"""Documents by the hash of their content. Decoding a year of them takes seconds."""


def _decode_document(content: bytes) -> Document:
    if (document := _decoded.get(digest := sha256(content))) is None:
        if len(_decoded) >= _DECODED_MAX:
            _decoded.clear()
        document = _decoded[digest] = msgspec.json.decode(content, type=Document)
    return document


def select_bills(
    db: Connection,
    period: str | None = None,
    member: str | None = None,
    *,
    with_proofs: bool = True,
    ids: range | None = None,
) -> dict[str, list[ClosedBill]]:
    """Return the closed bills by period and in the order of issue.

    Args:
        period: the only period to read.
        member: the only member whose bills to read.
        with_proofs: False leaves out the proofs, which are most of the data.
        ids: the only rows to visit, since periods have no index.
    """
    condition = "period = coalesce(:period, period)"
    if member is not None:  # With `coalesce`, SQLite would not use the index of members.
        condition += " AND bills.member_id = :member"
    if ids is not None:
        condition += f" AND bills.id >= {ids.start} AND bills.id < {ids.stop}"
    values, documents = {"period": period, "member": member}, defaultdict(list)
    for bill_id, content in db.execute(
        "SELECT bill_id, content FROM invoices JOIN bills ON bills.id = bill_id"  # noqa: S608
        f" WHERE {condition} ORDER BY bill_id, sequence",
        values,
    ):
        documents[bill_id].append(_decode_document(content))
    proofs = "proof, source_proofs" if with_proofs else "x'' AS proof, '[]' AS source_proofs"
    bills: dict[str, list[ClosedBill]] = {}
    for row in db.execute(
        f"SELECT id, period, member_id, name, first_number, moved_lines, deferred_lines, {proofs}"  # noqa: S608
        f" FROM bills WHERE {condition} ORDER BY period, id",
        values,
    ):
        bill = ClosedBill(
            row["member_id"],
            row["first_number"],
            documents[row["id"]],
            row["proof"],
            "" if row["name"] == row["period"] else row["name"],
            msgspec.json.decode(row["moved_lines"], type=list[BillLine]),
            msgspec.json.decode(row["deferred_lines"], type=list[BillLine]),
            msgspec.json.decode(row["source_proofs"], type=list[bytes]),
        )
        bills.setdefault(row["period"], []).append(bill)
    return bills


def select_documents(db: Connection) -> list[tuple[str, str, Document]]:
    """Return each document with its period and member, in the order of issue, without proofs."""
    rows = db.execute(
        "SELECT period, bills.member_id, content FROM invoices JOIN bills ON bills.id = bill_id"
        " ORDER BY bill_id, sequence"
    )
    return [(period, member, _decode_document(content)) for period, member, content in rows]


def select_locked_years(db: Connection) -> dict[str, int]:
    """Return the last year that was locked when each document was issued, by its number."""
    return dict(db.execute("SELECT number, locked_year FROM invoices").fetchall())


def select_by_references(
    db: Connection, references: Collection[str]
) -> list[tuple[str, str, Document]]:
    """Return the documents of some payment references with period and member, by period."""
    rows = db.execute(
        "SELECT period, bills.member_id, content FROM invoices JOIN bills ON bills.id = bill_id"
        " WHERE reference IN (SELECT value FROM json_each(?)) ORDER BY period, bill_id, sequence",
        (msgspec.json.encode(list(references)).decode(),),
    )
    return [(period, member, _decode_document(content)) for period, member, content in rows]


def select_with_one_off_fees(db: Connection) -> list[tuple[str, str, Document]]:
    """Return at least the documents that bill a one-off fee, and their cancellations."""
    rows = db.execute("SELECT reference, content FROM invoices")
    return select_by_references(db, {name for name, content in rows if b'"one_off_fee"' in content})


def select_issued_between(db: Connection, after: date, until: date) -> list[tuple[date, str]]:
    """Return the date and number of each document that is dated after one day, up to another."""
    rows = db.execute(
        "SELECT json_extract(CAST(content AS TEXT), '$.issued') AS issued, number FROM invoices"
        " WHERE issued > ? AND issued <= ?",
        (str(after), str(until)),
    )
    return [(date.fromisoformat(day), number) for day, number in rows]


def select_latest_document(db: Connection, reference: str, until: date) -> Document | None:
    """Return the last document with a payment reference up to a day, if there is one."""
    query = "SELECT content FROM invoices WHERE reference = ? ORDER BY rowid DESC"
    documents = (
        _decode_document(row["content"]) for row in db.execute(query, (reference,)).fetchall()
    )
    return next((document for document in documents if document.issued <= until), None)


def select_awaited(db: Connection) -> dict[str, str]:
    """Return the billing period of each cancelled, unreplaced document, by payment reference.

    Such references are neither collected nor paid out, since the replacement may bill most of the
    amount again.
    """
    rows = db.execute(
        "SELECT reference, period FROM invoices JOIN bills ON bills.id = bill_id"
        " WHERE cancels > '' AND NOT EXISTS (SELECT 1 FROM bills AS other"
        " WHERE other.member_id = bills.member_id"
        " AND other.name = replace(bills.name, '.cancelled-', '.replaced-'))"
        " ORDER BY period, bill_id"
    )
    return dict(rows.fetchall())


def select_owners(db: Connection) -> dict[str, str]:
    """Return the id of the member that pays or is paid, by payment reference."""
    return dict(db.execute("SELECT * FROM payment_references ORDER BY rowid").fetchall())


def select_closed_periods(db: Connection) -> dict[str, date | None]:
    """Return each closed period with its last day as its first document states it, if any."""
    rows = db.execute(
        "SELECT period, (SELECT content FROM invoices WHERE bill_id = first_bill LIMIT 1)"
        " FROM (SELECT period, min(bill_id) AS first_bill"
        " FROM bills LEFT JOIN invoices ON bills.id = bill_id GROUP BY period)"
    )
    return {
        period: content and msgspec.json.decode(content, type=Document).last_day
        for period, content in rows
    }


def select_issue_order(db: Connection) -> list[tuple[str, str, str, bool]]:
    """Return each document's period, member and number, the latest first.

    The last value is whether the document has opened a payment reference that has a booking.
    """
    rows = db.execute(
        "SELECT period, bills.member_id, number,"
        " reference IN (SELECT reference FROM account_entries WHERE voucher_id)"
        " AND invoices.rowid IN (SELECT min(rowid) FROM invoices GROUP BY reference)"
        " FROM invoices JOIN bills ON bills.id = bill_id ORDER BY invoices.rowid DESC"
    )
    return [(period, member, number, bool(is_paid)) for period, member, number, is_paid in rows]


def select_last_numbers(db: Connection) -> dict[str, str]:
    """Return the number of each issuer's latest document."""
    rows = db.execute("SELECT issuer, number, max(sequence) FROM invoices GROUP BY issuer")
    return {issuer: number for issuer, number, _ in rows}


def has_seller_documents(db: Connection) -> bool:
    """Return whether any document was issued in a member's name."""
    return db.execute("SELECT 1 FROM invoices WHERE issuer > '' LIMIT 1").fetchone() is not None


def select_last_serial(db: Connection, issuer: str = "") -> int:
    """Return an issuer's highest document number that is issued or reserved, without its year."""
    number, reserved = db.execute(
        "SELECT (SELECT number FROM invoices WHERE issuer = :issuer ORDER BY sequence DESC),"
        " (SELECT serial FROM reserved_serials WHERE issuer = :issuer)",
        {"issuer": issuer},
    ).fetchone()
    return max(int(reserved or 0), parse_serial(number or ""))


def select_skipped_serials(db: Connection, issuer: str = "") -> int:
    """Return how far an issuer's latest printed number is ahead of its position on the ledger."""
    query = "SELECT number, sequence FROM invoices WHERE issuer = ? ORDER BY sequence DESC"
    row = db.execute(query, (issuer,)).fetchone()
    return max(0, parse_serial(row["number"]) - int(row["sequence"])) if row else 0


def reserve_serial(db: Connection, issuer: str, serial: int) -> None:
    """Reserve an issuer's document numbers up to `serial`, replacing any earlier reservation."""
    db.execute("INSERT OR REPLACE INTO reserved_serials VALUES (?, ?)", (issuer, serial))


def insert_bill(db: Connection, period: str, bill: ClosedBill) -> None:
    """Store a bill with its numbered documents, and post them to the journal."""
    member = bill.member
    lists = map(msgspec.json.encode, (bill.moved, bill.deferred, bill.source_proofs))
    bill_id = db.execute(
        "INSERT INTO bills VALUES (NULL, ?, ?, ?, ?, ?, ?, ?, ?)",
        (period, member, bill.bill or period, bill.first_number, bill.proof, *lists),
    ).lastrowid
    for sequence, document in enumerate(bill.documents, bill.first_number):
        reference = document.reference
        owed_cents = document.owed_cents if document.kind == "invoice" else -document.owed_cents
        insert_reference(db, reference, member)
        db.execute(
            "INSERT INTO invoices VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            (
                *(document.number, sequence, bill_id, member, reference),
                *(document.cancels or None, owed_cents, msgspec.json.encode(document)),
                *(bill.seller, select_locked_year(db)),
            ),
        )
        insert_entries(db, list_document_entries(document))
        _post_document(db, document)
        apply_reductions(db, document, 1)


def replace_content(db: Connection, old: Document, new: Document) -> None:
    """Give a stored document other rows with the same number and total, and post the change."""
    query = "UPDATE invoices SET content = ? WHERE number = ?"
    db.execute(query, (msgspec.json.encode(new), old.number))
    if list(list_document_entries(old)) != list(list_document_entries(new)):
        reverse_entries(db, old.number, old.issued)
        insert_entries(db, list_document_entries(new))
    if not old.organiser and (old.lines, old.netted_cents) != (new.lines, new.netted_cents):
        _post_own_document(db, old, -1)
        _post_document(db, new)
    if old.write_off_changes != new.write_off_changes:
        apply_reductions(db, old, -1)
        apply_reductions(db, new, 1)


def _post_for_seller(db: Connection, document: Document) -> None:
    """Post the total of an invoice that the organiser collects; it is no revenue and has no VAT."""
    day, reference, number = document.issued, document.reference, document.number
    cents = document.owed_cents
    post(db, day, Account.MEMBERS, Account.SELLERS, cents, reference=reference, source=number)
    credit_sellers(db, [reference], day, number)


def find_account(document: Document, line: Line) -> Account:
    """Return the account to which a line of the community's own document is posted."""
    if line.is_supply or document.kind == "self_billed":  # A credit note has no fees.
        return Account.ENERGY_SALES if document.kind == "invoice" else Account.ENERGY_PURCHASES
    return Account.OTHER_INCOME if line.type == "penalty" else Account.FEES


def _post_document(db: Connection, document: Document) -> None:
    if not document.organiser:
        _post_own_document(db, document, 1)
        update_write_off_vat(db, [document.reference], document.issued)
    elif not document.is_direct:
        _post_for_seller(db, document)


def _post_own_document(db: Connection, document: Document, factor: int) -> None:
    is_invoice = document.kind == "invoice"
    amounts: dict[Account, int] = defaultdict(int)
    for line in document.lines:
        amounts[find_account(document, line)] += line.net_cents
    vat = Account.OUTPUT_VAT if is_invoice else Account.INPUT_VAT
    amounts[vat] = document.total_cents - document.net_cents
    # An invoice debits the member, a credit note credits it, and a cancellation does the opposite.
    sign = 1 if is_invoice != bool(document.cancels) else -1
    for account, cents in amounts.items():
        post(
            db,
            document.issued,
            Account.MEMBERS,
            account,
            factor * sign * cents,
            reference=document.reference,
            source=document.number,
        )
    post(
        db,
        document.issued,
        Account.SET_OFFS,
        Account.MEMBERS,
        factor * document.netted_cents,
        reference=document.reference,
        source=document.number,
    )
