"""Actions that book members' payments: bank statements, cash, write-offs and refunds."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from pathlib import Path
from typing import TYPE_CHECKING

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
from gridpact.community.banking import OpenItem
from gridpact.community.banking.sepa_rules import NO_MEMBER_IBAN, locate
from gridpact.community.database.bank import PENDING, WRITTEN_OFF, Entry
from gridpact.community.database.connection import write_database
from gridpact.community.database.statements import save_mappings
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.invoicing.write_offs import REMAINDER_MAX_CENTS
from gridpact.community.members.directory import read_people
from gridpact.community.payments.approvals import has_limit
from gridpact.community.payments.bad_debts import describe_late_payment
from gridpact.community.payments.balances import entries_of, list_members_without_iban, read_owners
from gridpact.community.payments.batches import list_next_payments
from gridpact.community.payments.cash import (
    add_cash_payment,
    record_cash_payment,
)
from gridpact.community.payments.direct import mark_for_sellers, mark_paid, unmark_paid
from gridpact.community.payments.double_payments import check_double_payments
from gridpact.community.payments.imports import undo_import
from gridpact.community.payments.ledger_balances import check_balances, check_manual_bookings
from gridpact.community.payments.orders import explain_erased_member
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.community.payments.write_offs import list_write_offs, sum_by_member, write_off
from gridpact.community.views.billing.checks import check_statements
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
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
    confirmation = "large_write_off"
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
        without_iban = list_members_without_iban(office)
        stuck = (item for item in plan.preview if owners[item.reference] in without_iban)
        requests = (Problem(locate(item), NO_MEMBER_IBAN) for item in stuck)
        findings += list_findings("payment_left_out", Level.WARNING, requests)
        return replace(plan, findings=findings)

    def apply(self, session: Session, preview: list[OpenItem]) -> ActionOutcome[list[OpenItem]]:
        """Release the amounts, and say whether the next bank file really has them."""
        office = session.office
        items = bookings.confirm_refunds(office, self.invoices)
        amount = _to_money(office, -sum(item.open_cents for item in items))
        planned = {item.reference for item in list_next_payments(office, session.now)}
        if planned >= {item.reference for item in items}:
            return ActionOutcome(items, Message("The next payout refunds {amount}.", amount=amount))
        text = Message(
            "The refund of {amount} is confirmed, but in no bank file yet.", amount=amount
        )
        return ActionOutcome(items, text)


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
