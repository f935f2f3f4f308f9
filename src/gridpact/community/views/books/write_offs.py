"""The write-offs that reduce VAT, with their amounts by rate."""

from __future__ import annotations

from collections import Counter
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.journal import Account
from gridpact.community.invoicing.types import VatTotal
from gridpact.community.invoicing.write_offs import split_write_off

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Document, VatTotal
    from gridpact.community.views.books.records import Records


class TaxedWriteOff(NamedTuple):
    """A document, and the amounts by which a write-off reduces its totals."""

    document: Document
    totals: list[VatTotal]


def list_taxed_write_offs(records: Records, year: int) -> dict[tuple[date, str], TaxedWriteOff]:
    """Return by day and voucher a year's write-offs with VAT; a reversal has negative amounts."""
    latest: dict[str, Document] = {}
    originals: dict[str, TaxedWriteOff] = {}
    write_offs, vat_cents = {}, Counter[tuple[date, str]]()
    # In the order of posting, since the document may have been replaced after the write-off.
    for row in sorted(records.journal, key=lambda row: row.id):
        if (issued := records.documents.get(row.voucher)) and not issued.document.cancels:
            latest[issued.document.reference] = issued.document
        elif cents := row.change_of(Account.WRITE_OFFS):
            key = row.day, row.voucher
            if row.change_of(Account.OUTPUT_VAT) or row.change_of(Account.INPUT_VAT):
                vat_cents[key] += cents
            elif row.reference and (original := originals.get(row.voucher)):
                totals = [VatTotal(t.vat, -t.net_cents, -t.vat_cents) for t in original.totals]
                write_offs[key] = original._replace(totals=totals)
            elif document := latest.get(row.reference):
                original = TaxedWriteOff(document, split_write_off(document, cents))
                write_offs[key] = originals[row.voucher] = original
    return {key: item for key, item in write_offs.items() if key[0].year == year and vat_cents[key]}
