"""The layout of drafts with corrections, and the reasons that they state."""

from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import UNSET

from gridpact.community.billing.drafts import SHARED_ROUNDING
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.contracts.seller_invoices import CORRECTED
from gridpact.community.database.correction_reasons import read_pending_reasons
from gridpact.community.invoicing.shown_rows import has_shifted_cents, list_shown_rows
from gridpact.community.modes.lookup import get_mode
from gridpact.core.text.translation import Translator

if TYPE_CHECKING:
    from gridpact.community.invoicing.types import Document, Line
    from gridpact.community.office import Office


def explain_corrections(office: Office, member: str, draft: Document) -> Document:
    """Return a member's draft that shows its corrections as sums, with their reasons."""
    corrected = _group_corrections(office, draft)
    if not corrected:
        return replace(draft, layout=2) if draft.has_several_rates else draft
    translator = Translator(draft.language, draft.community.country)
    general = {translator.render(note) for note in (get_mode(office).correction_note, CORRECTED)}
    given = read_pending_reasons(office.folder).get(member, ())
    pending = [item for item in given if item[0] in corrected]
    if draft.replaces:
        # The corrections that a replacement repeats keep their reasons, and get no later one.
        documents = (item.document for item in issued_documents(office))
        old = next(document for document in documents if document.number == draft.replaces)
        before = _group_corrections(office, old)
        reasons = [*(old.correction_reasons or ())] if corrected.keys() & before.keys() else []
        is_explained = bool(reasons) and general.isdisjoint(old.notes)
        reasons += (
            reason
            for period, reason in pending
            if _list_office_amounts(corrected[period]) != _list_office_amounts(before.get(period))
        )
    else:
        reasons = [reason for _, reason in pending]
        others = (corrected[period] for period in corrected.keys() - dict(pending))
        is_explained = not any(line.is_on_ledger for lines in others for line in lines)
    draft = replace(draft, layout=2, correction_reasons=tuple(dict.fromkeys(reasons)) or UNSET)
    notes = [note for note in draft.notes if not (is_explained and note in general)]
    rounding = translator.render(SHARED_ROUNDING)
    if rounding not in notes and has_shifted_cents(list_shown_rows(draft)):
        notes.append(rounding)
    return replace(draft, notes=tuple(notes))


def _group_corrections(office: Office, document: Document) -> dict[str, list[Line]]:
    """Return a document's corrections by the period that they correct."""
    groups: dict[str, list[Line]] = {}
    for line in filter(document.is_correction, document.lines):
        period = office.settings.period(line.first_day or document.first_day)
        groups.setdefault(line.adjustment.period if line.adjustment else period, []).append(line)
    return groups


def _list_office_amounts(lines: list[Line] | None) -> list[tuple[int, int]]:
    """List the fees, VAT and manual rows; a replacement has no other new corrections."""
    own = (line for line in lines or () if not line.is_on_ledger)
    return sorted((line.quantity_milli, line.price_micro) for line in own)
