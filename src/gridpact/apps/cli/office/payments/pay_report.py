"""The output of `community bank` about bank entries, as text and as JSON."""

from typing import TYPE_CHECKING

from gridpact.community.actions.payments.bookings import BookingOutcome
from gridpact.community.database.bank import State
from gridpact.community.database.opening_balances import parse_account_reference
from gridpact.community.office import Office, command_line
from gridpact.community.payments.bad_debts import describe_late_payment
from gridpact.community.payments.balances import unconfirmed_refunds
from gridpact.community.views.books.labels import name_booking
from gridpact.core.text.amounts import counted
from gridpact.core.text.translation import Translator

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.actions.payments.bookings import Question, Report
    from gridpact.community.banking import OpenItem
    from gridpact.community.database.bank import Entry

_OUTCOMES = {
    BookingOutcome.BOOKED: "booked",
    BookingOutcome.KNOWN: "already known",
    BookingOutcome.NOT_EXECUTED: "not executed",
    BookingOutcome.UNMATCHED: "unmatched",
    BookingOutcome.IGNORED: "ignored",
    BookingOutcome.NO_TRANSACTION: "without a transaction",
}
_SHOWN_IF_PRESENT = BookingOutcome.IGNORED, BookingOutcome.NO_TRANSACTION


class Printer:
    """Formats a community's bank entries and their bookings as lines for the terminal."""

    def __init__(self, items: Iterable[OpenItem], currency: str, folder: Path) -> None:
        """Store the open items, which supply members' names, and the folder for hints."""
        self.items = {item.reference: item for item in items}
        self.currency, self.folder = currency, folder

    def _hint(self, name: str) -> str:
        return command_line(f"bank {name}", self.folder)

    def format_report(self, report: Report) -> Iterator[str]:
        """Yield the changed bookings, the unmatched bank entries, and row counts by outcome."""
        for old, new in report.changes:
            before = f"; it was {self._describe(old)}" if old and old.payment.parts else ""
            yield self.format_entry(new) + before
        for statement in report.statements:
            for row in statement.skipped:
                if row.kind == "not_executed":
                    yield _printable(f"{row.place} was not executed: {row.text}")
        if report.statements:
            yield from self.format_questions(report.unmatched)
        elif report.unmatched:  # Their import has shown them.
            rows = counted(len(report.unmatched), "row")
            yield f"{rows} still unmatched: {self._hint('list')} --unmatched"
        for reference in report.kept:
            yield f"{self._name(reference)} has a booked payment. If a further entry pays it too:"
            yield f"  {self._hint('assign')} ID={reference}"
        if report.statements:
            counts = (
                f"{report.counts[outcome]} {text}"
                for outcome, text in _OUTCOMES.items()
                if report.counts[outcome] or outcome not in _SHOWN_IF_PRESENT
            )
            yield f"{counted(report.counts.total(), 'row')}: {', '.join(counts)}"
        elif not report.changes:
            yield "Nothing was changed."

    def format_questions(self, questions: Sequence[Question]) -> Iterator[str]:
        """Yield the unmatched entries with their suggestions, and the ways to decide them."""
        for entry, candidates, batches, similar, note, accounts, guesses in questions:
            yield f"! {self.format_entry(entry)}"
            yield _printable(f"  {entry.row.text}")
            if note:
                yield _printable(f"  {note}")
            if similar:
                yield f"  compare with {self.format_entry(similar)}"
                yield _printable(f"    {similar.row.text}")
            if entry.row.reason and entry.row.cents < 0:
                yield "  Book this return on the invoice of its direct debit, after that debit."
            for batch in batches:
                state = ", withdrawn" if batch.is_withdrawn else ""
                yield f"  suggestion: batch {batch.id} of {batch.day}{state}"
                yield f"    {self._hint('assign')} {entry.label}={batch.id}"
            # The payer's account follows its invoices, but precedes those that only look similar.
            yield from (self._suggest(item) for item in candidates if item not in guesses)
            for item in accounts:
                member = parse_account_reference(item.reference)
                yield _printable(
                    f"  suggestion: payment on account, by the IBAN of {item.member.name}:"
                )
                yield f"    {self._hint('assign')} {entry.label}={member}"
            yield from map(self._suggest, guesses)
        if questions:
            yield f"To book an entry: {self._hint('assign')} {questions[0].entry.label}=INVOICE"
            yield f"If it pays no invoice: {self._hint('ignore')} {questions[0].entry.label}"
        if label := next((q.entry.label for q in questions if q.similar), None):
            yield f"If it repeats an earlier entry: {self._hint('duplicate')} {label}"

    def _suggest(self, item: OpenItem) -> str:
        amount = self.format_cents(item.open_cents)
        return f"  suggestion: {self._name(item.reference)}, {amount} open"

    def format_refunds(self, office: Office, known: Mapping[str, int]) -> Iterator[str]:
        """Yield the unconfirmed overpayments that exceed the `known` cents of their reference."""
        for reference, cents in unconfirmed_refunds(office).items():
            if cents <= known.get(reference, 0):
                continue
            text = f"! {self._name(reference)} is overpaid by {self.format_cents(cents)}."
            if remedy := describe_late_payment(office, reference):
                yield f"{text} {remedy}"
            else:
                yield f"{text} To refund it:"
                yield f"  {self._hint('refund')} {self.items[reference].valid_number}"

    def format_confirmations(self, items: Iterable[OpenItem], is_paid_out: bool) -> Iterator[str]:
        """Yield the refunds that were confirmed, and the next step if a payout will have any."""
        for item in items:
            amount = self.format_cents(-item.open_cents)
            yield f"refund confirmed: {amount} on {self._name(item.reference)}"
        if is_paid_out:
            yield f"The next payout includes it: {self._hint('sepa')}"

    def format_entry(self, entry: Entry, *, is_undone: bool = False) -> str:
        """Return an entry's id, amount, origin and booking, which may be a former one."""
        row = entry.row
        origin = f" ({row.place})" if row.place else ""
        reason = f", returned with {row.reason}" if row.reason else ""
        amount = f"{self.format_cents(row.cents)} on {row.day}"
        booking = f"undone; it was {self._describe(entry)}" if is_undone else self._describe(entry)
        return _printable(f"{entry.label}  {amount}{origin}{reason}: {booking}")

    def format_cents(self, cents: int) -> str:
        """Return an amount with its currency."""
        return Translator("en").format_cents(cents, self.currency)

    def _describe(self, entry: Entry) -> str:
        payment = entry.payment
        names = " and ".join(self._name(reference) for reference, _ in payment.parts)
        if entry.settles_without_money:
            return f"{name_booking(entry).translate('en').lower()} on {names}"
        if entry.state is not State.BOOKED:
            return entry.state.replace("_", " ").replace("undone", "unmatched")
        if not payment.parts:
            return "booked as a bank charge"
        if payment.batch and len(payment.parts) > 1:
            names = f"batch {payment.batch} with {len(payment.parts)} items"
        charge_cents = sum(cents for _, cents in payment.parts) - entry.row.cents
        charge = (
            f", with a bank charge of {self.format_cents(charge_cents)}" if charge_cents else ""
        )
        return f"booked on {names}{charge}"

    def _name(self, reference: str) -> str:
        item = self.items[reference]
        return _printable(f"{item.valid_number} of {item.member.name}")


def _printable(text: str) -> str:
    """Replace control characters, because a payer can put any text in a transfer."""
    return "".join(character if character.isprintable() else " " for character in text)


def encode_report(report: Report) -> dict[str, object]:
    """Return the JSON form of the result of booking bank statements."""
    return {
        "rows": report.counts.total(),
        "counts": {str(outcome): report.counts[outcome] for outcome in BookingOutcome},
        "statements": [
            {
                "name": statement.name,
                "balance_checked": statement.balance_checked,
                "skipped": [
                    {"place": row.place, "kind": row.kind, "text": row.text}
                    for row in statement.skipped
                ],
            }
            for statement in report.statements
        ],
        "entries": [encode_entry(entry) for _, entry in report.changes],
        "unmatched": [encode_question(question) for question in report.unmatched],
    }


def encode_entry(entry: Entry) -> dict[str, object]:
    """Return the JSON form of an entry."""
    row = entry.row
    return {
        "id": entry.label,
        "state": str(entry.state),
        "day": str(row.day),
        "cents": row.cents,
        "text": row.text,
        "place": row.place,
        "return_reason": row.reason or None,
        "batch": entry.payment.batch or None,
        "bookings": [{"reference": name, "cents": cents} for name, cents in entry.payment.parts],
    }


def encode_question(question: Question) -> dict[str, object]:
    """Return the JSON form of an unmatched entry with its suggestions."""
    return encode_entry(question.entry) | {
        "possible_duplicate_of": question.similar.label if question.similar else None,
        "suggested_batches": [batch.id for batch in question.batches],
        "suggestions": [encode_item(item) for item in question.candidates],
        "suggested_members": [
            parse_account_reference(item.reference) for item in question.accounts
        ],
    }


def encode_item(item: OpenItem) -> dict[str, object]:
    """Return the JSON form of an open item."""
    return {
        "reference": item.reference,
        "documents": list(item.documents),
        "member": item.member.name,
        "open_cents": item.open_cents,
    }
