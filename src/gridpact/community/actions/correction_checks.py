"""Findings on documents that meet a write-off, cancellation or erasure, or change input VAT."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.database.connection import read_database
from gridpact.community.database.period_facts import PRICES, read_period_facts
from gridpact.community.database.write_offs import select_write_off_vat
from gridpact.community.findings import Finding, Level
from gridpact.community.payments.balances import (
    describe_late_payment,
    read_latest_documents,
    read_owners,
    unconfirmed_refunds,
)
from gridpact.community.payments.write_off_reductions import WrittenOffAmounts
from gridpact.community.periods.differences import list_used_facts
from gridpact.community.periods.issue_log import (
    MemberDocument,
    issued_documents,
    list_unreplaced,
    read_closed_bills,
)
from gridpact.community.periods.manual_rows import UNKNOWN_ROW
from gridpact.community.periods.series import Series
from gridpact.community.views.books.input_vat import Deductions
from gridpact.community.views.books.records import charges_vat, sign_of
from gridpact.community.views.unrecorded import list_incomplete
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
    office, written_off = facts.office, WrittenOffAmounts(facts.office)
    for series in facts.lines:
        if not list_used_facts([series]) & set(names):
            continue
        documents = _find_documents(facts, series, period)
        if documents and facts.has_parties(series):
            for unpaid in written_off.find_unpaid(next(iter(documents.values())), period):
                text = _describe_write_off(office, unpaid, period, written_off)
                yield Finding("corrects_write_off", Level.NOTE, text)
        elif documents:
            text = Message(
                "The correction leaves out the documents of an erased member: {numbers}. If their "
                "VAT is wrong, the accountant must correct it.",
                numbers=", ".join(documents),
            )
            yield Finding("erased_not_corrected", Level.WARNING, text)
    if set(names) != {PRICES} and (numbers := list_incomplete(office)):
        text = Message(
            "The unknown rows of {numbers} may have billed this correction already. Recover "
            "these documents with their PDFs first, or it may be billed twice.",
            numbers=", ".join(numbers),
        )
        yield Finding("rows_unknown", Level.CONFIRM, text)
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
    if not (reductions := [x for item in drafts for x in item.document.write_off_reductions or ()]):
        return
    written_off, documents = WrittenOffAmounts(office), read_latest_documents(office)
    for item in reductions:
        document = documents[item.reference]
        text = Message(
            "{amount} of {number} ({name}) was written off. The correction of {period} lowers "
            "that write-off by {credit}.",
            amount=_to_money(office, abs(written_off.unpaid_cents[item.reference])),
            number=document.number,
            name=document.member.name,
            period=item.period,
            credit=_to_money(office, abs(item.cents)),
        )
        yield Finding("corrects_write_off", Level.NOTE, text)


def check_missing_replacements(office: Office, bills: Sequence[ClosedBill]) -> Iterator[Finding]:
    """Ask before a draft corrects the period of a cancelled document that is not replaced yet.

    Until the replacement repeats the old amount, the correction refers to one that nobody owes.
    """
    closed, find_period = read_closed_bills(office), office.settings.period
    corrected = {
        (bill.member, bill.seller, draft.kind, find_period(line.first_day))
        for bill in bills
        for draft in bill.documents
        for line in draft.lines
        if line.first_day and not draft.replaces
    }
    for period in closed:
        for bill, document in list_unreplaced(closed, period):
            if (bill.member, bill.seller, document.kind, period) in corrected:
                text = Message(
                    "{number} ({name}) is cancelled and not replaced yet, but a new document "
                    "corrects its period. Close {period} again first. Otherwise the member's "
                    "balance is wrong until you do, and too much may be paid out or collected.",
                    number=document.number,
                    name=document.member.name,
                    period=period,
                )
                yield Finding("replacement_missing", Level.CONFIRM, text)


def check_unknown_rows(office: Office, bills: Sequence[ClosedBill]) -> Iterator[Finding]:
    """Ask before a replacement leaves out a recovered row whose origin the records lack."""
    replaced = {bill.replaced_number for bill in bills}
    for _, _, document in issued_documents(office):
        for line in document.lines if document.number in replaced else ():
            if line.type == "manual" and line.adjustment and line.adjustment.key == UNKNOWN_ROW:
                text = Message(
                    "The replacement of {number} ({name}) leaves out “{text}” ({amount}), because "
                    "the records do not have that row. If the amount is still due, first recover "
                    "the document from its PDF or add a manual row.",
                    number=document.number,
                    name=document.member.name,
                    text=line.what,
                    amount=Money(line.net_cents * NANO_PER_CENT, document.currency),
                )
                yield Finding("row_left_out", Level.CONFIRM, text)


def check_late_payments(office: Office, bills: Sequence[ClosedBill]) -> Iterator[Finding]:
    """Ask before a draft uses up an overpayment that may be meant for a written-off debt."""
    owners = read_owners(office)
    names = {
        bill.member: d.member.name for bill in bills for d in bill.documents if d.account_cents
    }
    for reference in unconfirmed_refunds(office) if names else ():
        if (name := names.get(owners[reference])) and (
            remedy := describe_late_payment(office, reference)
        ):
            text = Message("{name} has paid more than is open.", name=name)
            yield Finding("paid_after_write_off", Level.CONFIRM, join_messages(" ", text, remedy))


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


def _find_documents(facts: BillingFacts, series: Series, period: str) -> dict[str, Document]:
    """Return by number each valid document of a series that bills days of a period."""
    first_day, last_day = facts.office.settings.days_of(period)
    return {
        item.document.number: item.document
        for item in facts.lines.get(series, ())
        if item.is_valid and first_day <= item.first_day <= last_day
    }


def _describe_write_off(
    office: Office, document: Document, period: str, written_off: WrittenOffAmounts
) -> Message:
    return Message(
        "{amount} of {number} ({name}) was written off. If a correction of {period} goes the "
        "other way, it lowers that write-off before any money moves.",
        amount=_to_money(office, abs(written_off.unpaid_cents[document.reference])),
        number=document.number,
        name=document.member.name,
        period=period,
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
