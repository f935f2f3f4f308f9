"""Findings on corrections that meet a write-off or an erasure, or that change input VAT."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.database.connection import read_database
from gridpact.community.database.period_facts import read_period_facts
from gridpact.community.database.write_offs import select_write_off_vat
from gridpact.community.findings import Finding, Level
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS
from gridpact.community.modes.lookup import get_mode
from gridpact.community.payments.balances import sum_write_offs, trace_carried
from gridpact.community.periods.differences import list_used_facts
from gridpact.community.periods.issue_log import MemberDocument, issued_documents
from gridpact.community.periods.series import BilledLine, Series
from gridpact.community.views.books.input_vat import Deductions
from gridpact.community.views.books.records import charges_vat, sign_of
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office
    from gridpact.community.periods.facts import BillingFacts


def check_correction(facts: BillingFacts, period: str, names: Collection[str]) -> Iterator[Finding]:
    """Yield the findings on correcting some facts of a closed period."""
    office, written_off = facts.office, sum_write_offs(facts.office)
    for series in facts.lines:
        if not list_used_facts([series]) & set(names):
            continue
        if facts.has_parties(series):
            for text in _describe_write_offs(facts, series, period, written_off):
                yield Finding("corrects_write_off", Level.CONFIRM, text)
        elif documents := _find_documents(facts, series, period):
            text = Message(
                "The correction leaves out the documents of an erased member: {numbers}. If their "
                "VAT is wrong, the accountant must correct it.",
                numbers=", ".join(documents),
            )
            yield Finding("erased_not_corrected", Level.WARNING, text)
    if "vat" in names:
        own = [item.document for item in issued_documents(office) if item.period == period]
        yield from _check_changing_status(office, period, own)
        deductions = _read_deductions(office)
        before_cents = deductions.sum_reclassified()
        is_allowed = any(charges_vat(office.settings, day) for day in facts.list_days(period))
        deductions.assume_correction(period, is_allowed=is_allowed)
        yield from _report_input_vat(office, deductions.sum_reclassified() - before_cents)


def check_corrected_drafts(
    office: Office, period: str, bills: Sequence[ClosedBill]
) -> Iterator[Finding]:
    """Yield the findings on the corrections that the drafts of a period bill."""
    drafts = [MemberDocument(period, bill.member, d) for bill in bills for d in bill.documents]
    invoices = [item for item in drafts if item.document.kind == "invoice"]  # They show the status.
    before, after = _read_deductions(office), _read_deductions(office, invoices)
    yield from _report_input_vat(office, after.sum_reclassified() - before.sum_reclassified())
    yield from _check_changing_status(office, period, [item.document for item in drafts])
    if not (written_off := sum_write_offs(office)):
        return
    facts, settings = get_mode(office).read_facts(), office.settings
    for bill, draft in ((item, draft) for item in bills for draft in item.documents):
        series = Series(bill.member, draft.kind, bill.seller)
        owners = [settings.period(line.first_day or draft.first_day) for line in draft.lines]
        for earlier in sorted(set(owners) - {period}):
            lines = (x for x, owner in zip(draft.lines, owners, strict=True) if owner == earlier)
            if (cents := replace(draft, lines=tuple(lines)).total_cents) >= 0:
                continue  # A further charge is a debt of its own.
            amounts = Message(
                "The new document lowers that period by {credit}.", credit=_to_money(office, -cents)
            )
            for text in _describe_write_offs(facts, series, earlier, written_off):
                yield Finding(
                    "corrects_write_off", Level.CONFIRM, join_messages(" ", text, amounts)
                )


def _check_changing_status(
    office: Office, period: str, documents: Sequence[Document]
) -> Iterator[Finding]:
    """Warn if the right to deduct changes within a period, whose credit notes are not split."""
    days = days_between(*office.settings.days_of(period))
    cents = sum(
        sign_of(item) * (item.total_cents - item.net_cents)
        for item in documents
        if item.kind == "self_billed"
    )
    if cents and len({charges_vat(office.settings, day) for day in days}) > 1:
        text = Message(
            "The community's VAT status changes within {period}, but the books do not divide the "
            "{amount} of VAT on its credit notes. Ask the accountant to deduct only the part for "
            "the days with VAT.",
            period=period,
            amount=_to_money(office, cents),
        )
        yield Finding("input_vat_undivided", Level.WARNING, text)


def _find_documents(facts: BillingFacts, series: Series, period: str) -> dict[str, BilledLine]:
    """Return by number a line of each valid document of a series that bills days of a period."""
    first_day, last_day = facts.office.settings.days_of(period)
    return {
        item.document.number: item
        for item in facts.lines.get(series, ())
        if item.is_valid and first_day <= item.first_day <= last_day
    }


def _describe_write_offs(
    facts: BillingFacts, series: Series, period: str, written_off: dict[str, int]
) -> Iterator[Message]:
    """Yield the remedy for each written-off document of a series that bills days of a period."""
    for number, item in _find_documents(facts, series, period).items():
        references = trace_carried(facts.office, item.document.reference) if written_off else ()
        lost_cents = abs(sum(written_off.get(reference, 0) for reference in references))
        # A member who left only a remainder has paid the amounts that a correction takes back.
        if (cents := min(lost_cents, abs(item.document.total_cents))) > REMAINDER_MAX_CENTS:
            yield Message(
                "{amount} of {number} ({name}) was written off. If a correction lowers it, the "
                "next document is reduced by money that was never paid. To avoid that, first "
                "cancel {number}, close {period} again, and write off the replacement.",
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
        Message("{amount} of VAT on credit notes is no longer deductible.", amount=amount)
        if cost_cents > 0
        else Message("{amount} of VAT on credit notes becomes deductible.", amount=amount)
    )
    scope = Message(
        "The books and the files for DATEV and BMD have this on the date of the correcting "
        "invoices. For a period without sales, they have it on the day of the correction."
    )
    yield Finding("input_vat_changed", Level.WARNING, join_messages(" ", change, scope))


def _read_deductions(office: Office, drafts: Sequence[MemberDocument] = ()) -> Deductions:
    own = (item for item in (*issued_documents(office), *drafts) if not item.document.organiser)
    facts = read_period_facts(office.folder)
    with read_database(office.folder) as db:
        return Deductions(office.settings, own, select_write_off_vat(db), facts)


def _to_money(office: Office, cents: int) -> Money:
    return Money(cents * NANO_PER_CENT, office.settings.currency)
