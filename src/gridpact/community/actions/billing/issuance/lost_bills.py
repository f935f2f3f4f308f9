"""Drafts of the bills that the ledger has closed and the office's records have lost.

They are made by the same code as the originals, so with the same records, date and check code
their documents have the hashes that are on the ledger.
"""

import re
from collections.abc import Callable
from dataclasses import replace
from datetime import date, datetime
from functools import partial
from typing import TYPE_CHECKING, Literal, NamedTuple

import msgspec

from gridpact.community.actions.billing.issuance.cancellation import draft_cancellation
from gridpact.community.actions.billing.issuance.close import complete_drafts, draft_bills
from gridpact.community.actions.billing.issuance.earlier_drafts import convert_bill
from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.actions.billing.issuance.period_facts import plan_facts
from gridpact.community.actions.billing.issuance.replacements import draft_replacements
from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.issue_log import name_bill, read_bills, read_closed_bills
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import ClosedBill, select_skipped_serials
from gridpact.community.database.ledger_bills import LedgerBills
from gridpact.community.facts.replacements import record_cancellation
from gridpact.community.invoicing.references import format_number, make_reference
from gridpact.community.invoicing.types import SetOff
from gridpact.community.modes.lookup import get_mode
from gridpact.community.settings.billing_calendar import parse_first_day
from gridpact.core.codec import decode
from gridpact.core.model import Verdict
from gridpact.ledger.days.types import IssueDocuments
from gridpact.ledger.kernel.blocks import record_hash
from gridpact.ledger.kernel.check_code import code_of
from gridpact.ledger.kernel.envelope import Envelope
from gridpact.ledger.kernel.key_parts import BillKey
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gridpact.community.database.manual_rows import ManualRow
    from gridpact.community.database.period_facts import PeriodFacts
    from gridpact.community.office import Office
    from gridpact.core.model import BillLine

Form = Callable[[ClosedBill], ClosedBill]
FORMS: tuple[Form, ...] = (lambda bill: bill, convert_bill)
"""The functions that give drafts the form of a release, the present one first."""
CODES_MAX = 200
"""Number of blocks before an issue in which its check code is sought; a preview may be older."""


class Step(NamedTuple):
    """The command that issues a bill of some name."""

    period: str
    kind: Literal["close", "cancelled", "replaced"]


class Drafts(NamedTuple):
    """The drafts of a step by their keys on the ledger, and the facts to store with them."""

    bills: dict[BillKey, ClosedBill]
    facts: dict[str, PeriodFacts]


class Origin(NamedTuple):
    """The day on which the ledger closed a bill, and the check codes that it may have had."""

    day: date
    codes: list[str]


def find_step(office: Office, key: BillKey) -> Step | None:
    """Return the step that would issue a bill under this name; None if there is none."""
    if key.period not in office.settings.calendar:
        return None
    if match := re.search(r"\.(cancelled|replaced)-", key.name):
        return Step(key.period, "cancelled" if match[1] == "cancelled" else "replaced")
    return Step(key.period, "close")


def find_origins(office: Office, keys: Collection[BillKey]) -> dict[BillKey, Origin]:
    """Search the blocks for the transactions that closed bills. A snapshot may skip some."""
    origins: dict[BillKey, Origin] = {}
    collecting: list[list[str]] = []
    with office.ledger() as store, store.one_moment():
        base = store.base()
        for height in range(store.height(), base.first - 1 if base else 0, -1):
            collecting = [codes for codes in collecting if len(codes) < CODES_MAX]
            if len(origins) == len(keys) and not collecting:
                break
            if not (transactions := store.transactions(height)):
                continue
            record = store.record(height)
            for codes in collecting:
                codes.append(code_of(record_hash(record)))
            envelopes = (
                decode(Envelope, item.envelope)
                for item in transactions
                if item.verdict == Verdict.ACCEPTED
            )
            bodies = (
                decode(IssueDocuments, envelope.public)
                for envelope in envelopes
                if envelope.kind == Kind.ISSUE_DOCUMENTS
            )
            if found := {
                key
                for body in bodies
                if (key := BillKey(body.participant, body.period)) in keys and key not in origins
                if office.entries.issued[key].first_number == body.first_number
            }:
                day = datetime.fromtimestamp(record.time_s, office.settings.zone).date()
                origin = Origin(day, [])
                origins |= dict.fromkeys(found, origin)
                collecting.append(origin.codes)
    return origins


def draft_lost_bills(office: Office, step: Step, issue_date: date, form: Form) -> Drafts:
    """Draft those bills of a step that the ledger has and the records lack, with their numbers.

    Args:
        form: one of `FORMS`.
    Raises:
        InputError: a detail that a document needs is missing.
    """
    ledger = LedgerBills(office.folder, office.entries)
    stored = {(bill.member, bill.bill) for bill in read_closed_bills(office).get(step.period, ())}
    if step.kind == "cancelled":
        bills, facts = _draft_cancellations(office, step.period, issue_date)
    else:
        bills, facts = _fit_manual_rows(office, ledger, step, issue_date, form)
    lost = {
        key: msgspec.structs.replace(bill, first_number=ledger.unrecorded[key].first_number)
        for bill in bills
        if (key := ledger.locate(bill.member, bill.bill or step.period)) in ledger.unrecorded
        and (bill.member, bill.bill) not in stored
    }
    _renumber(office, list(lost.values()), issue_date.year)
    if step.kind != "cancelled":
        complete_drafts(office, list(lost.values()))
    return Drafts(lost, facts)


def _draft_cancellations(
    office: Office, period: str, issue_date: date
) -> tuple[list[ClosedBill], dict[str, PeriodFacts]]:
    if not (closed := read_bills(office, period)):
        return [], {}
    bills = [
        ClosedBill(
            *(old.member, 0, [draft_cancellation(office, document, "", issue_date)], old.proof),
            f"{name_bill(period, old.seller)}.cancelled-{document.number}",
            source_proofs=old.source_proofs,
        )
        for old in closed
        for document in old.documents
        if not document.cancels
    ]
    return bills, {period: record_cancellation(get_mode(office).read_facts(), period)}


def _fit_manual_rows(
    office: Office, ledger: LedgerBills, step: Step, issue_date: date, form: Form
) -> tuple[list[ClosedBill], dict[str, PeriodFacts]]:
    """Draft documents without a member's newest manual rows, if that gives the ledger's totals.

    Such rows were added after the original, and are still to be billed.
    """

    def list_fitting(bills: Sequence[ClosedBill]) -> set[str]:
        own = [bill for bill in bills if not bill.seller]  # A seller's invoice has no manual rows.
        others = {bill.member for bill in own if _has_other_totals(ledger, step.period, bill)}
        return {bill.member for bill in own} - others

    draft = partial(_draft_documents, office, ledger, step, issue_date, form)
    waiting = get_mode(office).read_facts().manual_rows
    bills, facts = draft(waiting)
    rows, differing = waiting, {bill.member for bill in bills} - list_fitting(bills)
    while newest := {row.member: row for row in rows if row.member in differing}:
        rows = [row for row in rows if row != newest.get(row.member)]
        differing -= list_fitting(draft(rows)[0])
    rows = [row for row in waiting if row.member in differing or row in rows]
    return (bills, facts) if rows == waiting else draft(rows)


def _has_other_totals(ledger: LedgerBills, period: str, bill: ClosedBill) -> bool:
    issued = ledger.unrecorded.get(ledger.locate(bill.member, bill.bill or period))
    totals = list(map(total_nano, bill.documents))
    return issued is not None and totals != [item.total_nano for item in issued.documents]


def _draft_documents(
    office: Office,
    ledger: LedgerBills,
    step: Step,
    issue_date: date,
    form: Form,
    manual_rows: list[ManualRow],
) -> tuple[list[ClosedBill], dict[str, PeriodFacts]]:
    period, closed = step.period, read_closed_bills(office)
    rows = OfficeRows(plan_facts(office, period, issue_date))
    rows.facts.manual_rows = manual_rows
    with office.ledger() as store, store.one_moment():
        if step.kind == "replaced":
            closed[period] = read_bills(office, period)
            earlier = _EarlierLines(store, office, closed)
            draft = partial(draft_replacements, earlier, rows, closed, period, issue_date)
            bills = _fit_corrections(
                earlier,
                lambda: list(map(form, draft())),
                partial(_has_other_totals, ledger, period),
            )
        else:
            closed.pop(period, None)  # Other members' bills may be recovered already.
            _, last_day = office.settings.days_of(period)
            # These bills got their lines of the period as corrections, after it was closed.
            later = {
                key
                for key in office.entries.bills
                if (parse_first_day(key.period) or date.min) > last_day
                or (".open-" in key.name and ledger.locate(*key) not in ledger.unrecorded)
            }
            index = BillLines(store, office, closed, ignored=later)
            bills = list(map(form, draft_bills(store, index, rows, period, issue_date)))
    return bills, rows.facts.changed


class _EarlierLines(BillLines):
    """The bill lines without the corrections that came after the first few."""

    corrections_max: int | None = None

    def list_corrections(
        self, member: str, periods: Collection[str], seller: str = ""
    ) -> list[BillLine]:
        return super().list_corrections(member, periods, seller)[: self.corrections_max]


def _fit_corrections(
    index: _EarlierLines,
    draft: Callable[[], list[ClosedBill]],
    differs: Callable[[ClosedBill], bool],
) -> list[ClosedBill]:
    """Draft replacements with as many corrections as give the totals on the ledger.

    A replacement took the corrections that were known then. Later ones are still to be billed.
    """
    bills = draft()
    for count in reversed(range(max((len(bill.moved) for bill in bills), default=0))):
        if any(map(differs, bills)):
            index.corrections_max = count
            pairs = zip(bills, draft(), strict=True)
            bills = [new if differs(old) and not differs(new) else old for old, new in pairs]
    return bills


def _renumber(office: Office, bills: Sequence[ClosedBill], year: int) -> None:
    """Give drafts the numbers of their positions on the ledger."""
    with read_database(office.folder) as db:
        skipped = {name: select_skipped_serials(db, name) for name in {b.seller for b in bills}}
    numbers = [
        [
            format_number(year, bill.seller, bill.first_number + index + skipped[bill.seller])
            for index in range(len(bill.documents))
        ]
        for bill in bills
    ]
    renamed = {
        document.number: number
        for bill, own in zip(bills, numbers, strict=True)
        for document, number in zip(bill.documents, own, strict=True)
    }
    for bill, own in zip(bills, numbers, strict=True):
        for index, (draft, number) in enumerate(zip(bill.documents, own, strict=True)):
            document = replace(draft, number=number)
            if not (draft.cancels or draft.replaces):
                document = replace(document, reference=make_reference(number))
            if draft.set_off and draft.set_off.number in renamed:
                set_off = SetOff(renamed[draft.set_off.number], draft.set_off.cents)
                document = replace(document, set_off=set_off)
            bill.documents[index] = document
