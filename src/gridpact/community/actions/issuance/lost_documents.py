"""The sources from which a lost document is known again: its PDF, or a draft with its hash."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.community.actions.issuance.issue import total_nano
from gridpact.community.invoicing.references import make_reference
from gridpact.community.invoicing.types import Adjustment, Document, Line, Vat
from gridpact.community.periods.manual_rows import UNKNOWN_ROW
from gridpact.core.codec import sha256
from gridpact.core.text.translation import Message, Translator
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.community.invoicing.received_pdf import ReceivedPdf
    from gridpact.ledger.days.types import IssuedDocument

UNKNOWN_ROWS = Message("Rows of the original that are not known")
UNKNOWN_VAT = Message("The VAT of the unknown rows is not known.")
RECONSTRUCTED = Message("Reconstructed after a loss of data. The original document remains valid.")


class RecoveredDocument(NamedTuple):
    """A document with the ledger's total."""

    document: Document
    unexplained_cents: int | None = None
    """The part of the total whose rows are unknown; None if the document has the ledger's hash."""


class Sources:
    """The PDFs and the stored forms that the office has found."""

    def __init__(self, pdfs: Sequence[ReceivedPdf], stored: Iterable[Document] = ()) -> None:
        self.pdfs = pdfs
        forms = (*map(msgspec.json.encode, stored), *(pdf.stored_form for pdf in pdfs))
        self._forms = {sha256(form): form for form in forms if form}

    def find_original(self, entry: IssuedDocument) -> Document | None:
        """Return the document whose stored form has an entry's hash and total."""
        try:
            document = msgspec.json.decode(self._forms.get(entry.content, b""), type=Document)
        except msgspec.DecodeError:
            return None
        return document if total_nano(document) == entry.total_nano else None

    def prove(
        self, entry: IssuedDocument, draft: Document, codes: Sequence[str]
    ) -> Document | None:
        """Return a draft in the form in which it has an entry's hash, if there is one."""
        candidates = [draft, *filter(None, [self._apply_pdf(entry, draft)])]
        for candidate in (item for item in candidates if total_nano(item) == entry.total_nano):
            form = msgspec.json.encode(replace(candidate, check_code="?"))
            for code in (draft.check_code, *codes):
                coded = form.replace(b'"check_code":"?"', b'"check_code":"%s"' % code.encode())
                if sha256(coded) == entry.content:
                    return replace(candidate, check_code=code)
        return None

    def reconstruct(self, entry: IssuedDocument, draft: Document) -> RecoveredDocument | None:
        """Return a draft with its PDF's rows, or else with a row for the rest of the total."""
        translator, rest_cents = Translator(draft.language), 0
        if (document := self._apply_pdf(entry, draft)) is None:
            document, rest_nano = draft, entry.total_nano - total_nano(draft)
            if rest_nano % NANO_PER_CENT or (rest_nano and (draft.cancels or draft.organiser)):
                return None
            if rest_cents := -draft.sign * rest_nano // NANO_PER_CENT:
                row = _build_unknown_row(draft, rest_cents, translator)
                document = replace(draft, lines=(*draft.lines, row))
        if (note := translator.render(RECONSTRUCTED)) not in document.notes:
            document = replace(document, notes=(note, *document.notes))
        return RecoveredDocument(document, rest_cents)

    def has_pdf(self, entry: IssuedDocument, draft: Document) -> bool:
        """Return whether a PDF has the member and period of a draft, and the total of an entry."""
        return self._apply_pdf(entry, draft) is not None

    def _apply_pdf(self, entry: IssuedDocument, draft: Document) -> Document | None:
        wanted = draft.member.id, draft.first_day, draft.cancels or draft.replaces
        for pdf in self.pdfs:
            # A stored form that the ledger does not have proves that the PDF is not this one.
            if pdf.stored_form or (pdf.member_number, pdf.first_day, pdf.earlier_number) != wanted:
                continue
            document = replace(
                draft,
                number=pdf.number,
                reference=draft.reference if pdf.earlier_number else make_reference(pdf.number),
                issued=pdf.issued,
                due=pdf.due,
                lines=tuple(_mark_line(line, draft) for line in pdf.lines),
            )
            if total_nano(document) == entry.total_nano:
                return document
        return None


def _mark_line(line: Line, draft: Document) -> Line:
    """Give a row of the XML the marks of the draft's row, so that it is not billed again."""
    for own in draft.lines:
        if (own.what, own.unit, own.first_day) == (line.what, line.unit, line.first_day):
            is_same_vat = replace(own.vat, reason="") == replace(line.vat, reason="")
            vat = own.vat if is_same_vat else line.vat
            return replace(
                line,
                vat=vat,
                one_off_fee=own.one_off_fee,
                adjustment=own.adjustment,
                is_outside_scope=own.is_outside_scope if is_same_vat else line.is_outside_scope,
            )
    is_own_fee = line.unit == "month" and (line.first_day or draft.first_day) >= draft.first_day
    if line.item or line.unit == "kWh" or is_own_fee:
        return line
    return replace(line, adjustment=Adjustment("manual", UNKNOWN_ROW, ""))


def _build_unknown_row(draft: Document, cents: int, translator: Translator) -> Line:
    # EN 16931 allows only one group of rows without VAT.
    untaxed = (line.vat for line in draft.lines if line.vat.category in ("E", "O"))
    return Line(
        what=translator.render(UNKNOWN_ROWS),
        quantity_milli=1000 if cents > 0 else -1000,
        unit="piece",
        price_micro=abs(cents) * NANO_PER_CENT // 1000,
        net_cents=cents,
        vat=next(untaxed, Vat("E", 0, translator.render(UNKNOWN_VAT))),
        adjustment=Adjustment("manual", UNKNOWN_ROW, "", is_untaxed=True),
    )
