"""Actions on income and costs that have no invoice."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.actions.books.other_entries import (
    add_cash_entry,
    categorize_entry,
    reverse_entry,
)
from gridpact.community.actions.types import Action, ActionOutcome, DirectAction, Plan, Session
from gridpact.community.database.bank import PENDING, Entry
from gridpact.community.payments.balances import entries_of
from gridpact.community.payments.diverted_transfers import (
    DivertedTransfer,
    find_diverted_transfers,
    store_questions,
)
from gridpact.community.payments.lost_batches import check_ignored_sums
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.views.books.entries import Category
from gridpact.community.views.books.entry_checks import check_counted_twice, check_new_category
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


@dataclass(frozen=True)
class AddCashEntry(Action[None, str]):
    """Record money that did not pass through the bank account. The result is its voucher."""

    day: date
    cents: int
    """Positive for income, and negative for a cost."""
    text: str
    category: Category
    name = "add-entry"
    title = Message("Recording other income or costs")

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Check the day and the amount."""
        if self.day > today:
            text = Message("{day} is in the future. Correct the date.", day=Plain(self.day))
            raise InputError([Problem("--date", text)])
        if self.day < FIRST_DATE:
            raise InputError([Problem("--date", Message("Enter a date such as 2027-01-31."))])
        if not self.cents:
            raise InputError([Problem("amount", Message("The amount must not be zero."))])
        if self.category.is_neutral:
            return Plan(None, needs_key=False)
        findings = check_counted_twice(office, self.day, self.cents, is_cash=True)
        return Plan(None, findings, needs_key=False)

    def apply(self, session: Session, preview: None) -> ActionOutcome[str]:
        """Store the entry."""
        voucher = add_cash_entry(session.office, self.day, self.cents, self.text, self.category)
        return ActionOutcome(voucher, _describe_booking(voucher, self.category))


@dataclass(frozen=True)
class CategorizeEntry(Action[None, None]):
    """Set or change the category of a bank or cash entry."""

    voucher: str
    category: Category
    name = "categorize-entry"
    title = Message("Categorizing an entry")

    def plan(self, office: Office, today: date) -> Plan[None]:
        """Check an unmatched bank entry, for which a category decides that it pays no invoice."""
        findings = [transfer.question.finding for transfer in self._find_diverted(office)]
        findings += check_ignored_sums(office, self._list_decided(office), today)
        if not self.category.is_neutral:
            findings += check_new_category(office, self.voucher)
        return Plan(None, findings, needs_key=False)

    def _list_decided(self, office: Office) -> list[Entry]:
        entries = entries_of(office).values()
        return [item for item in entries if item.label == self.voucher and item.state in PENDING]

    def _find_diverted(self, office: Office) -> list[DivertedTransfer]:
        decided = self._list_decided(office)
        return find_diverted_transfers(Reconciliation(office), decided) if decided else []

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Store the category."""
        diverted = self._find_diverted(session.office)
        categorize_entry(session.office, self.voucher, self.category)
        store_questions(session.office, diverted, session.today)
        return ActionOutcome(None, _describe_booking(self.voucher, self.category))


@dataclass(frozen=True)
class ReverseEntry(DirectAction[None]):
    """Reverse a cash entry."""

    voucher: str
    name = "reverse-entry"
    needs_key = False
    title = Message("Undoing a booking")

    def apply(self, session: Session, preview: None) -> ActionOutcome[None]:
        """Post the opposite entry."""
        reverse_entry(session.office, self.voucher)
        return ActionOutcome(None, Message("Entry {entry} was undone.", entry=self.voucher))


def _describe_booking(voucher: str, category: Category) -> Message:
    return Message("Entry {entry} was booked as {name}.", entry=voucher, name=category.name)
