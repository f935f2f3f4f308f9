"""Findings on corrections that meet a write-off or change the deduction of input VAT."""

from __future__ import annotations

from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.invoicing.write_offs import split_write_off
from gridpact.community.modes.lookup import get_mode
from gridpact.community.payments.balances import REMAINDER_MAX_CENTS, sum_write_offs
from gridpact.community.periods.differences import list_used_facts
from gridpact.community.periods.issue_log import MemberDocument, issued_documents
from gridpact.community.periods.series import Series
from gridpact.community.views.books.input_vat import Deductions
from gridpact.community.views.books.records import charges_vat
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from gridpact.community.banking import OpenItem
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office
    from gridpact.community.periods.facts import BillingFacts


def check_correction(facts: BillingFacts, period: str, names: Collection[str]) -> Iterator[Finding]:
    """Yield the findings on correcting some facts of a closed period."""
    office, written_off = facts.office, sum_write_offs(facts.office)
    for series in filter(facts.has_parties, facts.lines):
        if list_used_facts([series]) & set(names):
            for text in _describe_write_offs(facts, series, period, written_off):
                yield Finding("corrects_write_off", Level.CONFIRM, text)
    if "vat" in names:
        deductions = Deductions(office.settings, _list_own_documents(office))
        is_allowed = any(charges_vat(office.settings, day) for day in facts.list_days(period))
        if is_allowed != deductions.is_allowed(period, date.max):
            cents = deductions.sum_by_period(date.max, [period])[period]
            yield from _report_input_vat(office, -cents if is_allowed else cents)


def check_corrected_drafts(
    office: Office, period: str, bills: Sequence[ClosedBill]
) -> Iterator[Finding]:
    """Yield the findings on the corrections that the drafts of a period bill."""
    drafts = [MemberDocument(period, bill.member, d) for bill in bills for d in bill.documents]
    issued = _list_own_documents(office)
    own = [item for item in drafts if not item.document.organiser]
    before, after = (Deductions(office.settings, items) for items in (issued, [*issued, *own]))
    yield from _report_input_vat(office, after.sum_reclassified() - before.sum_reclassified())
    if not (written_off := sum_write_offs(office)):
        return
    facts, settings = get_mode(office).read_facts(), office.settings
    for bill, draft in ((item, draft) for item in bills for draft in item.documents):
        series = Series(bill.member, draft.kind, bill.seller)
        owners = [settings.period(line.first_day or draft.first_day) for line in draft.lines]
        for earlier in sorted(set(owners) - {period}):
            lines = (x for x, owner in zip(draft.lines, owners, strict=True) if owner == earlier)
            part = replace(draft, lines=tuple(lines))
            vat_cents = part.total_cents - part.net_cents
            if part.total_cents >= 0 and vat_cents >= 0 and not _corrects_vat(part):
                continue  # A further charge is a debt of its own.
            amounts = Message(
                "The new document changes that period by {amount}, of which {vat} is VAT.",
                amount=_to_money(office, part.total_cents),
                vat=_to_money(office, vat_cents),
            )
            for text in _describe_write_offs(facts, series, earlier, written_off):
                yield Finding(
                    "corrects_write_off", Level.CONFIRM, join_messages(" ", text, amounts)
                )


def check_corrected_debts(office: Office, items: Sequence[OpenItem]) -> Iterator[Finding]:
    """Yield a finding for each write-off at a VAT rate that another document has corrected."""
    issued = issued_documents(office)
    cancelled = {item.document.cancels for item in issued}
    valid = [x for x in issued if not x.document.cancels and x.document.number not in cancelled]
    open_cents = {item.reference: item.open_cents for item in items}
    for period, member, document in valid:
        if abs(cents := open_cents.get(document.reference, 0)) <= REMAINDER_MAX_CENTS:
            continue
        numbers = [
            other.number
            for _, owner, other in valid
            if (owner, other.purpose) == (member, document.purpose)
            and other.seller.id == document.seller.id
            and other is not document
            and _corrects_vat(other, period)
        ]
        if numbers:
            text = Message(
                "The VAT of {number} was corrected on {numbers}, but the write-off would take back "
                "{vat} at the old rate. First cancel all these documents and close their periods "
                "again, the earliest first. Then write off the replacement.",
                number=document.number,
                numbers=", ".join(numbers),
                vat=_to_money(office, sum(t.vat_cents for t in split_write_off(document, cents))),
            )
            yield Finding("write_off_at_old_vat", Level.CONFIRM, text)


def _corrects_vat(document: Document, period: str = "") -> bool:
    """Return whether a document corrects the VAT of a period, or of any if none is given."""
    adjustments = (line.adjustment for line in document.lines)
    return any(item and item.kind == "vat" and period in ("", item.period) for item in adjustments)


def _describe_write_offs(
    facts: BillingFacts, series: Series, period: str, written_off: dict[str, int]
) -> Iterator[Message]:
    """Yield the remedy for each written-off document of a series that bills days of a period."""
    first_day, last_day = facts.office.settings.days_of(period)
    documents = {
        item.document.number: item
        for item in facts.lines.get(series, ())
        if item.is_valid and first_day <= item.first_day <= last_day
    }
    for number, item in documents.items():
        # A member who left only a remainder has paid the amounts that a correction takes back.
        if (cents := abs(written_off.get(item.document.reference, 0))) > REMAINDER_MAX_CENTS:
            yield Message(
                "{amount} of {number} ({name}) was written off. A correction on a later document "
                "treats that as paid, and can take back its VAT twice. Before you close the next "
                "period, cancel {number}, close {period} again, and write off the replacement.",
                amount=_to_money(facts.office, cents),
                number=number,
                name=item.document.member.name,
                period=item.period,
            )


def _report_input_vat(office: Office, cost_cents: int) -> Iterator[Finding]:
    if not cost_cents:
        return
    amount = _to_money(office, abs(cost_cents))
    change = (
        Message(
            "{amount} of VAT on credit notes is no longer deductible. Ask the accountant to move "
            "it from input VAT to the cost of energy.",
            amount=amount,
        )
        if cost_cents > 0
        else Message(
            "{amount} of VAT on credit notes becomes deductible. Ask the accountant to move it "
            "from the cost of energy to input VAT.",
            amount=amount,
        )
    )
    scope = Message(
        "The books count this on the date of the correcting documents, but the files for DATEV and "
        "BMD have no booking for it."
    )
    yield Finding("input_vat_changed", Level.WARNING, join_messages(" ", change, scope))


def _list_own_documents(office: Office) -> list[MemberDocument]:
    return [item for item in issued_documents(office) if not item.document.organiser]


def _to_money(office: Office, cents: int) -> Money:
    return Money(cents * NANO_PER_CENT, office.settings.currency)
