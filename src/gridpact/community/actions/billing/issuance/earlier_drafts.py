"""Drafts as releases up to 0.7 wrote them, so that their lost documents get the ledger's hashes."""

from dataclasses import replace
from typing import TYPE_CHECKING

import msgspec
from msgspec import UNSET

from gridpact.community.actions.billing.issuance.member_documents import add_other_savings
from gridpact.community.billing.carbon_note import restore_earlier_wording
from gridpact.community.billing.compared_energy import ComparedEnergy
from gridpact.community.billing.comparison_note import is_comparison_note
from gridpact.community.billing.drafts import SHARED_ROUNDING, price_elsewhere
from gridpact.community.invoicing.types import Vat, compute_amount_nano, round_to_cents
from gridpact.community.tariffs.prices import Comparison
from gridpact.core.text.translation import Translator

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing.types import Document


def convert_bill(bill: ClosedBill) -> ClosedBill:
    """Return a drafted bill in the earlier form; `complete_drafts` must not have seen it yet."""
    documents = convert_drafts(bill.documents)
    if not bill.bill:  # Replacements and sellers' invoices state only their own saving.
        documents = add_other_savings(documents)
    return msgspec.structs.replace(bill, documents=documents)


def convert_drafts(drafts: Iterable[Document]) -> list[Document]:
    """Return drafts in the earlier form, without the savings of the period's other documents."""
    worded = map(restore_earlier_wording, drafts)
    return [_convert_comparison(_round_each_line(draft)) for draft in worded]


def _round_each_line(draft: Document) -> Document:
    """Give the spare cents to stored lines, and put the note on that before the comparison's."""
    translator = Translator(draft.language, draft.community.country, draft.currency)
    amounts = [compute_amount_nano(line) for line in draft.lines]
    cents = round_to_cents(amounts)
    rounding = translator.render(SHARED_ROUNDING)
    notes = [note for note in draft.notes if note != rounding]
    comparison = [notes.pop()] if notes and is_comparison_note(notes[-1], translator) else []
    if cents != [round_to_cents([amount])[0] for amount in amounts]:
        notes.append(rounding)
    if draft.energy_wh > 0:
        notes += comparison
    lines = (replace(line, net_cents=net) for line, net in zip(draft.lines, cents, strict=True))
    return replace(draft, lines=tuple(lines), notes=tuple(notes))


def _convert_comparison(draft: Document) -> Document:
    """Compare only the energy that the draft bills, and only if that is more than none."""
    draft = replace(draft, other_saved_cents=UNSET)
    if any(part.tariff for part in draft.compared_parts or ()):
        parts = tuple(
            replace(part, tariff=UNSET, revalued_nano=UNSET)
            for part in draft.compared_parts or ()
            if part.energy_wh
        )
        compared = [
            ComparedEnergy(
                part.first_day,
                part.energy_wh,
                Comparison(*part.prices_micro_per_kwh),
                Vat("S", part.rate_permille),
            )
            for part in parts
        ]
        draft = replace(draft, elsewhere_cents=price_elsewhere(draft.kind, compared))
        if any(part.community_micro_per_kwh for part in parts):
            draft = replace(draft, compared_parts=parts)
        else:
            draft = replace(draft, compared_parts=UNSET, blinding=UNSET)
    if draft.energy_wh > 0:
        return draft
    return replace(draft, elsewhere_cents=None, network_fee_micro_per_kwh=UNSET)
