"""The journal as people read it: each posting with its member, its document and what happened."""

from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.community.database.journal import Account
from gridpact.community.views.books import labels
from gridpact.community.views.books.invoice_list import kind_of
from gridpact.community.views.books.statements import classify_cashless, name_voucher
from gridpact.community.views.books.tables import Cell, Cents, Table
from gridpact.core.text.translation import DayRange, Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.database.journal import JournalRow
    from gridpact.community.invoicing.types import Document
    from gridpact.community.views.books.records import Records


def tabulate_journal(records: Records, year: int) -> Table:
    """Return the year's postings."""
    versions = defaultdict(list)
    for _, _, document in records.documents.values():
        if not document.cancels:
            versions[document.reference].append(document)
    rows: list[list[Cell]] = []
    for row in records.journal:
        if row.day.year == year:
            entry, member = records.entries.get(row.voucher), records.parties.get(row.member)
            accounts = labels.ACCOUNTS[row.debit], labels.ACCOUNTS[row.credit]
            party = row.member, member.name if member else "", row.reference
            texts = entry.category if entry else "", _describe_posting(records, row)
            is_document = row.voucher in records.documents
            number = row.voucher if is_document else _find_number(versions[row.reference], row)
            voucher = name_voucher(row)
            rows.append([row.day, voucher, *accounts, Cents(row.cents), *party, *texts, number])
    header = (
        *(labels.DATE, labels.VOUCHER, labels.DEBIT, labels.CREDIT, labels.AMOUNT),
        *(Message("Member id"), labels.MEMBER, labels.REFERENCE, labels.CATEGORY, labels.TEXT),
        labels.DOCUMENT,
    )
    return Table(Message("Journal"), header, rows)


def _describe_posting(records: Records, row: JournalRow) -> Message:
    """Return a posting's text. Stored texts are English keys, so none is shown as it is."""
    stored, kind = labels.JOURNAL_TEXTS.get(row.text, ""), classify_cashless(row)
    text: Message | str = labels.POSTINGS.get(kind or "", "")
    if not text and (issued := records.documents.get(row.voucher)):
        document = issued.document
        period = DayRange(document.first_day, document.last_day)
        text = join_messages(", ", labels.KINDS[kind_of(document)], period)
    elif not text and (entry := records.entries.get(row.voucher)):
        text = entry.text
        if row.member:
            payment = Message("Payment") if entry.cents > 0 else Message("Payout")
            text = join_messages(": ", labels.KINDS["return"] if entry.is_return else payment, text)
        elif Account.SUSPENSE in (row.debit, row.credit):
            text = join_messages(": ", Message("Unmatched"), text)
    return join_messages(": ", stored, text)


def _find_number(versions: Sequence[Document], row: JournalRow) -> str:
    """Return the document that had a posting's reference on its day, or else the first one."""
    issued = [document for document in versions if document.issued <= row.day] or versions[:1]
    return issued[-1].number if issued else ""
