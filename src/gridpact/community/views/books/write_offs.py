"""The write-offs that reduce VAT, with their amounts by rate."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.journal import Account
from gridpact.community.invoicing.write_offs import split_write_off

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Document, VatTotal
    from gridpact.community.views.books.records import Records


class TaxedWriteOff(NamedTuple):
    """A document, and the amounts by which a write-off reduces its totals."""

    document: Document
    totals: list[VatTotal]


def list_taxed_write_offs(records: Records, year: int) -> dict[str, TaxedWriteOff]:
    """Return by voucher the write-offs of a year that have posted VAT and were not undone."""
    latest: dict[str, Document] = {}
    write_offs, vat_cents = {}, Counter[str]()
    # In the order of posting, since the document may have been replaced after the write-off.
    for row in sorted(records.journal, key=lambda row: row.id):
        if (issued := records.documents.get(row.voucher)) and not issued.document.cancels:
            latest[issued.document.reference] = issued.document
        elif row.day.year == year and (cents := row.change_of(Account.WRITE_OFFS)):
            if document := latest.get(row.reference):
                write_offs[row.voucher] = TaxedWriteOff(document, split_write_off(document, cents))
            elif row.change_of(Account.OUTPUT_VAT) or row.change_of(Account.INPUT_VAT):
                vat_cents[row.voucher] += cents
    return {voucher: item for voucher, item in write_offs.items() if vat_cents[voucher]}
