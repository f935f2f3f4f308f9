"""The amounts of documents from the member's point of view, split so that they add up."""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.invoicing.labels import name_kind
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.community.invoicing import Document, Line


class Amounts(NamedTuple):
    """A document's total and its parts; positive values mean that the member pays or has bought."""

    energy_wh: int = 0
    energy_cents: int = 0
    correction_cents: int = 0
    other_cents: int = 0
    vat_cents: int = 0
    total_cents: int = 0
    due_cents: int = 0
    """The total, less what was set off or was paid for a cancelled document."""


class DocumentRow(NamedTuple):
    """A document with its amounts."""

    position: int
    """Index among the period's documents."""
    document: Document
    amounts: Amounts
    corrected_days: DayRange | None
    """The days of other periods that the document corrects."""
    corrected_wh: int
    corrected_cents: int
    """The amount that the member pays for the corrections, with VAT."""

    @property
    def kind(self) -> Message:
        """The kind of document, in a word or two."""
        is_credit = self.document.kind == "self_billed" and not self.document.cancels
        return Message("Credit note") if is_credit else name_kind(self.document)

    def describe(self) -> str:
        """Return the text that a search looks through."""
        member = self.document.member
        seller = self.document.seller.name if self.document.organiser else ""
        return f"{self.document.number} {member.name} {member.street} {seller}"


class Totals(NamedTuple):
    """The numbers and totals of the invoices and credit notes that are not cancelled."""

    invoice_count: int
    invoice_cents: int
    credit_count: int
    credit_cents: int
    bought_wh: int

    @property
    def balance_cents(self) -> int:
        """The amount that stays with the community, including VAT."""
        return self.invoice_cents - self.credit_cents


def list_corrections(document: Document) -> list[Line]:
    """Return a document's lines that correct days of another period."""
    return [
        line
        for line in document.lines
        if (line.adjustment or not line.is_fee)
        and line.first_day
        and not document.first_day <= line.first_day <= document.last_day
    ]


def build_rows(documents: Sequence[Document]) -> list[DocumentRow]:
    """Split each document's total."""
    rows = []
    for index, document in enumerate(documents):
        side = 1 if document.kind == "invoice" else -1
        sign, corrections = -side if document.cancels else side, list_corrections(document)
        energy = [line for line in document.lines if _is_energy(line) and line not in corrections]
        energy_cents = sum(line.net_cents for line in energy)
        correction_cents = sum(line.net_cents for line in corrections)
        amounts = Amounts(
            sign * _sum_energy(energy),
            sign * energy_cents,
            sign * correction_cents,
            sign * (document.net_cents - energy_cents - correction_cents),
            sign * (document.total_cents - document.net_cents),
            sign * document.total_cents,
            side * document.due_cents,
        )
        days = [day for line in corrections for day in (line.first_day, line.last_day) if day]
        corrected = DayRange(min(days), max(days)) if days else None
        own = tuple(line for line in document.lines if line not in corrections)
        cents = document.total_cents - replace(document, lines=own).total_cents if days else 0
        rows.append(
            DocumentRow(
                index, document, amounts, corrected, sign * _sum_energy(corrections), sign * cents
            )
        )
    return rows


def sum_amounts(rows: Iterable[DocumentRow]) -> Amounts:
    """Add up the amounts of invoices and credit notes, field by field."""
    return Amounts(*map(sum, zip(*(row.amounts for row in rows), strict=True)))


def sum_documents(documents: Sequence[Document]) -> Totals:
    """Count and add up the documents that are in force."""
    cancelled = {document.cancels for document in documents}
    valid = [item for item in documents if not item.cancels and item.number not in cancelled]
    invoices = [document for document in valid if document.kind == "invoice"]
    # A seller receives the total of an invoice in its name, as that of a credit note.
    credit_notes = [item for item in valid if item.kind != "invoice" or item.organiser]
    return Totals(
        len(invoices),
        sum(document.total_cents for document in invoices),
        len(credit_notes),
        sum(document.total_cents for document in credit_notes),
        sum(document.energy_wh for document in invoices),
    )


def _sum_energy(lines: Iterable[Line]) -> int:
    return sum(line.quantity_milli for line in lines if _is_energy(line) and line.unit == "kWh")


def _is_energy(line: Line) -> bool:
    return line.type in ("energy", "grid-energy")
