"""Findings on documents that meet a cancellation or an erasure, or change input VAT."""

from typing import TYPE_CHECKING, Any

from gridpact.community.actions.billing.issuance.receivables import (
    check_corrected_accounts,
    check_draft_accounts,
)
from gridpact.community.billing.issue_log import (
    MemberDocument,
    issued_documents,
    list_unreplaced,
    read_closed_bills,
)
from gridpact.community.billing.manual_rows import UNKNOWN_ROW
from gridpact.community.billing.series import Series
from gridpact.community.database.period_facts import read_period_facts
from gridpact.community.findings import Finding, Level
from gridpact.community.views.backups.unrecorded import list_incomplete
from gridpact.community.views.books.entry_checks import check_entry_vat
from gridpact.community.views.books.input_vat import Deductions
from gridpact.community.views.books.records import read_reductions
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.facts.base import Difference
    from gridpact.community.invoicing import Document
    from gridpact.community.office import Office


def check_correction(
    facts: BillingFacts, period: str, differences: Sequence[Difference[Any]]
) -> Iterator[Finding]:
    """Yield the findings on correcting some facts of a closed period."""
    office, corrected = facts.office, []
    for series in facts.lines:
        if not any(item.kind.is_used_by(item.key, series) for item in differences):
            continue
        documents = _find_documents(facts, series, period)
        if documents and facts.has_parties(series):
            corrected.append(next(iter(documents.values())))
        elif documents:
            text = Message(
                "The correction leaves out the documents of an erased member: {numbers}. If their "
                "VAT is wrong, the accountant must correct it.",
                numbers=", ".join(documents),
            )
            yield Finding("erased_not_corrected", Level.WARNING, text)
    yield from check_corrected_accounts(office, period, corrected)
    is_only_energy = all(item.kind.is_energy for item in differences)
    if not is_only_energy and (numbers := list_incomplete(office)):
        text = Message(
            "The unknown rows of {numbers} may have billed this correction already. Recover "
            "these documents with their PDFs first, or it may be billed twice.",
            numbers=", ".join(numbers),
        )
        yield Finding("rows_unknown", Level.CONFIRM, text)
    if any(item.kind.changes_input_vat(item.key) for item in differences):
        deductions = _read_deductions(office)
        before_cents = deductions.sum_lost()
        deductions.days.assume_correction(period, office.settings.vat)
        yield from _report_input_vat(office, deductions.sum_lost() - before_cents)
        yield from check_entry_vat(office)


def check_corrected_drafts(
    office: Office, period: str, bills: Sequence[ClosedBill]
) -> Iterator[Finding]:
    """Yield the findings on the corrections that the drafts of a period bill."""
    drafts = [MemberDocument(period, bill.member, d) for bill in bills for d in bill.documents]
    invoices = [item for item in drafts if item.document.kind == "invoice"]  # They show the status.
    first_day, last_day = office.settings.days_of(period)
    has_other_periods = any(
        (line.adjustment and line.adjustment.period)
        or not first_day <= (line.first_day or first_day) <= last_day
        for item in invoices
        for line in item.document.lines
    )
    # No stored credit note has rows of a period that is not closed yet.
    if has_other_periods or (invoices and period in read_closed_bills(office)):
        before, after = _read_deductions(office), _read_deductions(office, invoices)
        yield from _report_input_vat(office, after.sum_lost() - before.sum_lost())
    yield from check_draft_accounts(office, (item.document for item in drafts))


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
    for _, _, document in issued_documents(office) if any(replaced) else ():
        for line in document.lines if document.number in replaced else ():
            if line.type == "manual" and line.adjustment and line.adjustment.key == UNKNOWN_ROW:
                text = Message(
                    "The replacement of {number} ({name}) leaves out “{text}” ({amount}), because "
                    "the office's database does not have that row. If the amount is still due, "
                    "first recover the document from its PDF or add a manual row.",
                    number=document.number,
                    name=document.member.name,
                    text=line.what,
                    amount=Money(line.net_cents * NANO_PER_CENT, document.currency),
                )
                yield Finding("row_left_out", Level.CONFIRM, text)


def _find_documents(facts: BillingFacts, series: Series, period: str) -> dict[str, Document]:
    """Return by number each valid document of a series that bills days of a period."""
    first_day, last_day = facts.office.settings.days_of(period)
    return {
        item.document.number: item.document
        for item in facts.lines.get(series, ())
        if item.is_valid and first_day <= item.first_day <= last_day
    }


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
        "invoices. If the period has no sales, or the status changes within it, they have it on "
        "the day of the correction."
    )
    yield Finding("input_vat_changed", Level.WARNING, join_messages(" ", change, scope))


def _read_deductions(office: Office, drafts: Sequence[MemberDocument] = ()) -> Deductions:
    own = (item for item in (*issued_documents(office), *drafts) if not item.document.organiser)
    facts = read_period_facts(office.folder)
    return Deductions(office.settings, own, read_reductions(office.folder), facts)


def _to_money(office: Office, cents: int) -> Money:
    return Money(cents * NANO_PER_CENT, office.settings.currency)
