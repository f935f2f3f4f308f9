"""The sources from which a lost document is known again: its PDF, or a draft with its hash."""

from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

import msgspec
from msgspec import UNSET

from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.billing.manual_rows import UNKNOWN_ROW
from gridpact.community.invoicing.factur_x import list_uncoded_notes
from gridpact.community.invoicing.references import make_reference
from gridpact.community.invoicing.shown_rows import list_shown_rows
from gridpact.community.invoicing.types import Adjustment, Document, Line, Vat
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
        forms = [draft, *filter(None, [self._apply_pdf(entry, draft)])]
        # An earlier release may have worded the notes differently.
        forms += [
            _copy_notes(pdf, form)
            for form, pdf in product(forms, self.pdfs)
            if pdf.number == form.number
        ]
        forms += [form.drop_figures() for form in forms]
        forms += [replace(form, blinding=UNSET) for form in forms if form.blinding]
        forms += [replace(form, held_days=UNSET) for form in forms if form.held_days]
        # The lost statements may have settled the arrears, and version 0.3 had no second layout.
        amounts = {draft.earlier_cents, UNSET}
        for pdf in self.pdfs:
            if pdf.member_number == draft.member.id and pdf.earlier_cents:
                amounts |= {pdf.earlier_cents, -pdf.earlier_cents}
        claims = {draft.readings, UNSET}  # Earlier versions did not say who confirmed the readings.
        candidates = (
            replace(form, earlier_cents=cents, layout=layout, readings=claim)
            for form, cents, layout, claim in product(forms, amounts, {draft.layout, UNSET}, claims)
        )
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
                lines=_restore_lines(pdf.lines, draft),
            )
            if pdf.correction_reasons:  # They have replaced the general note.
                notes = tuple(note for note in draft.notes if note in pdf.notes)
                document = replace(document, notes=notes, correction_reasons=pdf.correction_reasons)
            if total_nano(document) == entry.total_nano:
                return document
        return None


def _copy_notes(pdf: ReceivedPdf, document: Document) -> Document:
    """Return a document with the notes of its XML, except those that its other fields produce."""
    derived = list_uncoded_notes(replace(document, notes=()))
    return replace(document, notes=tuple(note for note in pdf.notes if note not in derived))


def _restore_lines(rows: Sequence[Line], draft: Document) -> tuple[Line, ...]:
    """Return the stored lines for the rows of an XML, which shows a correction as its sums."""

    def identify(line: Line) -> tuple[object, ...]:
        return line.what, line.unit, line.first_day, line.quantity_milli, line.price_micro

    sums = [shown for shown in list_shown_rows(draft) if shown.label]
    lines: list[Line] = []
    parts: dict[int, Line] = {}
    for row in rows:
        if not (shown := next((i for i in sums if identify(i.line) == identify(row)), None)):
            lines.append(_mark_line(row, draft))
            continue
        sums.remove(shown)
        # Other rows of the original may have moved a cent, or its VAT status may be lost.
        rest_cents = row.net_cents - shown.line.net_cents
        for position in shown.parts:
            own = draft.lines[position]
            line = replace(own, net_cents=own.net_cents + rest_cents, vat=row.vat)
            parts[position], rest_cents = _copy_marks(own, line), 0
    lines += (parts[position] for position in sorted(parts))

    def rank(line: Line) -> tuple[bool, bool, int]:
        position = draft.lines.index(line) if line in draft.lines else len(draft.lines)
        return not line.is_on_ledger, bool(line.adjustment), position if line.adjustment else 0

    # A draft has the ledger's lines first, then its fees, and then the office's other rows.
    return tuple(sorted(lines, key=rank) if parts else lines)


def _copy_marks(own: Line, line: Line) -> Line:
    is_same_vat = replace(own.vat, reason="") == replace(line.vat, reason="")
    return replace(
        line,
        vat=own.vat if is_same_vat else line.vat,
        one_off_fee=own.one_off_fee,
        is_untaxed_fee=own.is_untaxed_fee,
        adjustment=own.adjustment,
        is_outside_scope=own.is_outside_scope if is_same_vat else UNSET,
    )


def _mark_line(line: Line, draft: Document) -> Line:
    """Give a row of the XML the marks of the draft's row, so that it is not billed again."""
    for own in draft.lines:
        if (own.what, own.unit, own.first_day) == (line.what, line.unit, line.first_day):
            return _copy_marks(own, line)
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
