"""Actions on members' payments: bank statements, cash, write-offs, refunds and SEPA files."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, time
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.payments import bookings
from gridpact.community.actions.payments.bookings import Draft, Report
from gridpact.community.actions.types import (
    Action,
    ActionOutcome,
    DirectAction,
    Plan,
    Session,
    compute_digest,
)
from gridpact.community.backups.restore import require_confirmed_restore, require_matched_entries
from gridpact.community.banking import OpenItem, SepaFiles
from gridpact.community.database.bank import PENDING, WRITTEN_OFF, Entry
from gridpact.community.database.connection import write_database
from gridpact.community.database.statements import save_mappings
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS
from gridpact.community.member_types import key_of
from gridpact.community.members.directory import read_people
from gridpact.community.office import command_line
from gridpact.community.payments.approvals import has_limit
from gridpact.community.payments.bad_debts import describe_late_payment
from gridpact.community.payments.balances import batches_of, entries_of, read_owners
from gridpact.community.payments.batches import (
    files_for_bank,
    prepare,
    require_issued_items,
    require_withdrawable,
    take_back,
)
from gridpact.community.payments.cash import (
    add_cash_payment,
    record_cash_payment,
)
from gridpact.community.payments.direct import mark_for_sellers, mark_paid, unmark_paid
from gridpact.community.payments.diverted_transfers import ask_about_transfers
from gridpact.community.payments.double_payments import check_double_payments
from gridpact.community.payments.holds import has_unknown_payer
from gridpact.community.payments.imports import undo_import
from gridpact.community.payments.ledger_balances import check_balances, check_manual_bookings
from gridpact.community.payments.orders import PAYOUT_ORDER, explain_erased_member
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.community.payments.write_offs import list_write_offs, sum_by_member, write_off
from gridpact.community.views.backups.office_copy import is_copy_required, require_latest_records
from gridpact.community.views.billing.checks import check_batches, check_statements
from gridpact.community.views.billing.monthly_run import check_bank_records
from gridpact.community.views.members.shared_ibans import ask_about_shared_ibans
from gridpact.community.views.members.table_questions import check_restored_accounts
from gridpact.community.views.payments.bank_files import list_earlier_files
from gridpact.community.views.questions import select_open
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from gridpact.community.banking.items import BankRow, Batch, BatchItem
    from gridpact.community.office import Office

OUTDATED = Message(
    "The payments have changed since this page was shown, or this step is done already. "
    "Check the current state before you try again."
)


@dataclass(frozen=True)
class BookPayments(Action[Draft, Report]):
    """Book bank statements, and assign entries, ignore them or mark them as duplicates."""

    files: Sequence[Path] = ()
    paid: Mapping[str, str] = field(default_factory=dict)
    """The comma-separated references or the batch that each bank entry pays, by entry id."""
    ignored: Sequence[str] = ()
    duplicates: Sequence[str] = ()
    references: Sequence[str] = ()
    answers: Mapping[str, str | None] = field(default_factory=dict)
    only_unmatched: bool = False
    """Whether the request is outdated if one of its entries has been booked meanwhile."""
    name = "book"
    outdated = OUTDATED

    @property
    def title(self) -> Message:
        return Message("Import bank statement") if self.files else Message("Matching bank entries")

    def plan(self, office: Office, today: date) -> Plan[Draft]:
        """Read the statements, and match their rows."""
        draft = bookings.draft_booking(
            office,
            self.files,
            today,
            self.references,
            self.ignored,
            self.paid,
            duplicates=self.duplicates,
            **self.answers,
        )
        report = draft.preview()
        if self.only_unmatched and any(
            old and old.state not in PENDING for old, _ in report.changes
        ):
            raise InputError([Problem("", OUTDATED)])
        decisions = [new for _, new in report.changes], [item.entry for item in report.unmatched]
        findings = [*draft.findings, *check_balances(office, draft.books.entries)]
        return Plan(draft, findings, compute_digest(decisions))

    def apply(self, session: Session, preview: Draft) -> ActionOutcome[Report]:
        """Write the bookings."""
        known = list_discrepancies(session.office)
        report = preview.commit(session.key)
        if mappings := preview.new_mappings:
            with write_database(session.office.folder) as db:
                save_mappings(
                    db, mappings, len(preview.books.stored), session.author, session.today
                )
        booked = {reference for _, entry in report.changes for reference, _ in entry.payment.parts}
        findings = [*report.findings, *check_double_payments(session.office, booked)]
        if not self.files:
            labels = ", ".join(entry.label for _, entry in report.changes)
            summary = Message("Decided: {entries}.", entries=labels)
            return ActionOutcome(
                report, summary if labels else Message("Nothing was changed."), findings
            )
        summary = Message(
            "Bank statement imported. {count} payment needs matching.",
            "Bank statement imported. {count} payments need matching.",
            count=len(report.unmatched),
        )
        summary = summary if report.unmatched else Message("Bank statement imported.")
        # Statements may come in any order, so only `close` and the bank files ask about a gap.
        return ActionOutcome(report, summary, [*findings, *check_statements(session.office, known)])


@dataclass(frozen=True)
class UndoBookings(DirectAction[list[Entry]]):
    """Reverse bookings or write-offs. The result has the entries as they were before."""

    entries: Sequence[str]
    name = "undo"
    title = Message("Undoing a booking")

    def apply(self, session: Session, preview: None) -> ActionOutcome[list[Entry]]:
        """Reverse the bookings."""
        undone = bookings.undo(session.office, self.entries, session.key, session.today)
        return ActionOutcome(
            undone, Message("Entry {entry} was undone.", entry=", ".join(self.entries))
        )


@dataclass(frozen=True)
class UndoImport(DirectAction[int]):
    """Take the latest statement out of the books; the fields are those of `undo_import`."""

    added: range
    matched: Sequence[int] = ()
    name = "undo-import"
    title = Message("Undoing the import of a bank statement")

    def apply(self, session: Session, preview: None) -> ActionOutcome[int]:
        """Remove the rows, and return their number."""
        count = undo_import(session.office, self.added, self.matched, session.key)
        summary = Message(
            "The import was undone: {count} row is no longer in the books.",
            "The import was undone: {count} rows are no longer in the books.",
            count=count,
        )
        return ActionOutcome(count, summary if count else Message("The import was already undone."))


@dataclass(frozen=True)
class RecordCashPayment(Action[list[OpenItem], Entry]):
    """Book cash on an invoice or a credit note, in the direction of its open amount."""

    invoice: str
    cents: int
    day: date
    text: str = ""
    name = "cash-payment"
    outdated = OUTDATED

    @property
    def title(self) -> Message:
        return Message("Booking cash on {invoice}", invoice=self.invoice)

    def plan(self, office: Office, today: date) -> Plan[list[OpenItem]]:
        """Find the open amount."""
        if self.day > today:
            raise InputError([Problem("day", Message("Enter a date up to {day}.", day=today))])
        plan = _plan_items(office, [self.invoice])
        findings = self._check_repetition(office, plan.preview[0].reference)
        if has_limit(office):
            books = Reconciliation(office)
            add_cash_payment(books, self.invoice, self.cents, self.day, self.text)
            findings += check_balances(office, books.entries)
        return replace(plan, findings=findings)

    def _check_repetition(self, office: Office, reference: str) -> list[Finding]:
        texts = (
            Message(
                "Entry {entry} has the same day, amount and text. Continue only if this is a "
                "second payment.",
                entry=entry.label,
            )
            for entry in entries_of(office).values()
            if entry.is_cash and reference in dict(entry.payment.parts)
            if (entry.row.day, entry.row.text) == (self.day, self.text)
            if abs(entry.row.cents) == self.cents
        )
        return list_findings("cash_repeated", Level.CONFIRM, texts)

    def apply(self, session: Session, preview: list[OpenItem]) -> ActionOutcome[Entry]:
        """Book the payment."""
        office = session.office
        entry = record_cash_payment(
            office, self.invoice, self.cents, self.day, self.text, session.key
        )
        amount = _to_money(office, self.cents)
        return ActionOutcome(
            entry, Message("A cash payment of {amount} was booked.", amount=amount)
        )


@dataclass(frozen=True)
class WriteOff(Action[list[OpenItem], list[Entry]]):
    """Write off the amounts that remain on invoices, with their VAT."""

    invoices: Sequence[str]
    name = "write-off"
    outdated = OUTDATED

    @property
    def title(self) -> Message:
        return Message("Writing off the rest of {invoice}", invoice=", ".join(self.invoices))

    def plan(self, office: Office, today: date) -> Plan[list[OpenItem]]:
        """Find the open amounts, and ask about those that are more than a remainder."""
        books = Reconciliation(office)
        items = list_write_offs(books, self.invoices)
        texts = (
            Message(
                "{amount} on {number} of {name} will be neither collected nor paid out.",
                amount=_to_money(office, abs(item.open_cents)),
                number=item.documents[-1],
                name=item.member.name,
            )
            for item in items
            if abs(item.open_cents) > REMAINDER_MAX_CENTS
        )
        findings = list_findings("large_write_off", Level.CONFIRM, texts)
        cents = sum_by_member(office, items)
        findings += check_manual_bookings(office, cents, WRITTEN_OFF)
        return replace(_plan_items(office, self.invoices), findings=findings)

    def apply(self, session: Session, preview: list[OpenItem]) -> ActionOutcome[list[Entry]]:
        """Book the write-offs."""
        entries = write_off(session.office, self.invoices, session.key, session.today)
        amount = _to_money(session.office, sum(abs(entry.row.cents) for entry in entries))
        summary = Message("{amount} was written off.", amount=amount)
        return ActionOutcome(
            entries, summary if entries else Message("Nothing is open on this invoice.")
        )


@dataclass(frozen=True)
class ConfirmRefunds(Action[list[OpenItem], list[OpenItem]]):
    """Release overpayments, or payouts to members in arrears, for the next payout."""

    invoices: Sequence[str]
    name = "refund"
    outdated = OUTDATED

    @property
    def title(self) -> Message:
        return Message("Confirming the refund on {invoice}", invoice=", ".join(self.invoices))

    def plan(self, office: Office, today: date) -> Plan[list[OpenItem]]:
        """Find the overpaid amounts."""
        plan = _plan_items(office, self.invoices, needs_key=False)
        late = (describe_late_payment(office, item.reference) for item in plan.preview)
        findings = list_findings("paid_after_write_off", Level.CONFIRM, late)
        owners = read_owners(office)
        erased = {person.id for person in read_people(office.folder) if person.is_forgotten}
        by_hand = (
            explain_erased_member(office, item)
            for item in plan.preview
            if owners[item.reference] in erased
        )
        findings += list_findings("member_erased", Level.WARNING, by_hand)
        return replace(plan, findings=findings)

    def apply(self, session: Session, preview: list[OpenItem]) -> ActionOutcome[list[OpenItem]]:
        """Release the amounts."""
        items = bookings.confirm_refunds(session.office, self.invoices)
        amount = _to_money(session.office, -sum(item.open_cents for item in items))
        return ActionOutcome(items, Message("The next payout refunds {amount}.", amount=amount))


class BankFiles(NamedTuple):
    """The SEPA files that were written."""

    summaries: dict[Path, str]
    left_out: list[Problem]
    """The reasons for the payments that are in no file."""


@dataclass(frozen=True)
class CreateBankFiles(Action[SepaFiles, BankFiles]):
    """Write the SEPA files with the direct debits and payouts for the open amounts."""

    name = "bank-files"
    hands_out_files = True
    waits_for_copy = True
    title = Message("Create bank files")
    outdated = OUTDATED

    def plan(self, office: Office, today: date) -> Plan[SepaFiles]:
        """List the payments."""
        require_confirmed_restore(office)
        require_latest_records(office.folder)  # The partners' may have these debits already.
        require_matched_entries(office)
        files = files_for_bank(office, datetime.combine(today, time()))
        require_issued_items(office, files)
        doubts = list(check_bank_records(office, today)) if files.batches else []
        findings = [
            *list_left_out(files.left_out),
            *check_payment_questions(office, files.batches),
            *check_unmatched_entries(office, [i for batch in files.batches for i in batch.items]),
            *check_batches(office, files.batches, today),
        ]
        digest = compute_digest(files.batches)
        return Plan(files, findings + doubts, digest, needs_key=False)

    def apply(self, session: Session, preview: SepaFiles) -> ActionOutcome[BankFiles]:
        """Write the files."""
        is_held = is_copy_required(session.office.folder)
        written, left_out = prepare(session.office, session.now, is_held=is_held)
        summary = Message(
            "{count} bank file was created. Download and upload it in your online banking.",
            "{count} bank files were created. Download and upload them in your online banking.",
            count=len(written),
        )
        others = (problem for problem in left_out if problem not in preview.left_out)
        return ActionOutcome(
            BankFiles(written, left_out),
            summary if written else Message("Nothing to collect or pay out"),
            list_left_out(others),
        )

    def check_released_files(self, office: Office, result: BankFiles) -> list[Finding]:
        """Name the earlier files that the bank may still lack."""
        return list_earlier_files(office, result.summaries)


def list_left_out(problems: Iterable[Problem]) -> list[Finding]:
    """Return a finding for each reason why a payment is in no file."""
    findings = []
    for problem in problems:
        # Payouts wait for the debits every month, because the settings ask for that.
        if problem.where_source == PAYOUT_ORDER:
            findings += list_findings("payment_left_out", Level.NOTE, [problem])
        else:
            findings += list_findings(problem.code or "payment_left_out", Level.WARNING, [problem])
    return findings


def check_payment_questions(office: Office, batches: Sequence[Batch]) -> list[Finding]:
    """Return the open questions about the accounts and the invoices of these payments."""
    if not (items := [item for batch in batches for item in batch.items]):
        return []
    ibans = {key_of(item.iban) for item in items}
    people = read_people(office.folder)
    holders = [person for person in people if key_of(person.member.party.iban) in ibans]
    questions = (
        *ask_about_shared_ibans(office, holders),
        *ask_about_transfers(office, {item.reference for item in items}),
    )
    findings = [question.finding for question in select_open(office, questions)]
    return [*findings, *check_restored_accounts(office)]


def check_unmatched_entries(office: Office, payments: Sequence[BatchItem] = ()) -> list[Finding]:
    """Warn of unmatched bank entries, and ask if one of these payments may repeat one of them."""
    rows = [entry.row for entry in entries_of(office).values() if entry.state in PENDING]
    if not (count := len(rows)):
        return []
    if _are_costs(office, rows):
        text = Message(
            "{count} payment matches no invoice", "{count} payments match no invoice", count=count
        )
        return [Finding("unmatched_entries", Level.NOTE, text)]
    text = Message(
        "Members may have paid with {count} unmatched bank row. See `{command} --unmatched`.",
        "Members may have paid with {count} unmatched bank rows. See `{command} --unmatched`.",
        count=count,
        command=command_line("bank list", office.folder),
    ).in_browser(Message("Some bank entries are unmatched, so members may have paid already."))
    is_doubtful = has_unknown_payer(office, {item.cents for item in payments})
    return [Finding("unmatched_entries", Level.CONFIRM if is_doubtful else Level.WARNING, text)]


def _are_costs(office: Office, rows: Sequence[BankRow]) -> bool:
    """Return whether all rows are outgoing money that can be neither a return nor a payout."""
    if any(row.cents > 0 or row.reason or row.iban for row in rows):
        return False
    matcher = Reconciliation(office).matcher
    if any(any(matcher.scanner.scan(row)) or matcher.suggest(row) for row in rows):
        return False
    # A table may show only the amount of a return, which is at least that of its debit.
    amounts = (abs(item.cents) for batch in batches_of(office) for item in batch.items)
    largest_cents = max(-row.cents for row in rows)
    return all(cents > largest_cents for cents in amounts)


class Withdrawal(NamedTuple):
    """A summary of a withdrawn file, and the documents that still announce its payments."""

    summary: str
    outdated: list[tuple[str, str]]
    """The number and the period of each such document."""


@dataclass(frozen=True)
class WithdrawBankFile(Action[None, Withdrawal]):
    """Withdraw a SEPA file that the bank did not execute, so that its payments are made again."""

    file: str
    name = "withdraw-file"
    needs_key = False
    title = Message("Withdrawing a bank file")

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Find the file, and ask whether the bank really lacks it."""
        batches = require_withdrawable(office, self.file)
        text = Message(
            "If the bank has the file, or rejected it as a duplicate, its payments would be made "
            "twice. Import the statement instead."
        )
        size = Message(
            "The file has {count} payment of {amount}.",
            "The file has {count} payments of {amount} in total.",
            count=sum(len(batch.items) for batch in batches),
            amount=_to_money(office, abs(sum(batch.cents for batch in batches))),
        )
        finding = Finding("file_maybe_sent", Level.CONFIRM, join_messages(" ", size, text))
        return Plan(None, [finding], needs_key=self.needs_key)

    def apply(self, session: Session, preview: None) -> ActionOutcome[Withdrawal]:
        """Withdraw the file."""
        summary = Message("{file} was withdrawn. Do not send it to the bank.", file=self.file)
        return ActionOutcome(Withdrawal(*take_back(session.office, self.file)), summary)


@dataclass(frozen=True)
class MarkDirectInvoice(Action[None, None]):
    """Record a seller's statement that a direct invoice is paid, or take it back."""

    seller: str
    number: str
    cents: int
    """The amount that the seller has seen."""
    is_paid: bool
    name = "mark-paid"
    title = Message("Marking the payment of a direct invoice")

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Return an empty plan."""
        return Plan(None, member=self.seller, needs_key=False)

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the mark."""
        if not self.is_paid:
            unmark_paid(session.office, self.seller, self.number, self.cents)
            return ActionOutcome(None, Message("{number} is open again.", number=self.number))
        mark_paid(session.office, self.seller, self.number, self.cents, session.today)
        text = Message("{number} is marked as paid. The buyer sees that too.", number=self.number)
        return ActionOutcome(None, text)


@dataclass(frozen=True)
class MarkForSellers(DirectAction[None]):
    """Mark direct invoices as paid or unpaid in their sellers' names."""

    paid: Sequence[str]
    unpaid: Sequence[str]
    name = "mark-paid"
    needs_key = False
    title = Message("Marking the payment of a direct invoice")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the marks."""
        mark_for_sellers(session.office, self.paid, self.unpaid, session.today)
        return ActionOutcome(
            None, Message("Changed: {fields}.", fields=", ".join((*self.paid, *self.unpaid)))
        )


def compute_item_digest(*items: OpenItem) -> str:
    """Return the digest of a plan that settles these open amounts."""
    return compute_digest([item.open_cents for item in items])


def _plan_items(
    office: Office, invoices: Sequence[str], *, needs_key: bool = True
) -> Plan[list[OpenItem]]:
    books = Reconciliation(office)
    items = [books.matcher.items[books.find_reference(name)] for name in invoices]
    member = read_owners(office)[items[0].reference] if len(items) == 1 else ""
    return Plan(items, (), compute_item_digest(*items), member, needs_key)


def _to_money(office: Office, cents: int) -> Money:
    return Money(cents * NANO_PER_CENT, office.settings.currency)
