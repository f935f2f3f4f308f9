"""The community's invoices, payments and balances on one day, cached per database version."""

from dataclasses import dataclass, field
from datetime import date, datetime, time
from functools import cached_property
from threading import Lock
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking import SepaFiles
from gridpact.community.database.bank import PENDING, Entry
from gridpact.community.database.cache import cache_accounts
from gridpact.community.database.connection import read_database
from gridpact.community.database.opening_balances import (
    make_account_reference,
    make_opening_reference,
)
from gridpact.community.database.reminders import Reminder, select_reminders
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.database.shares import make_share_reference
from gridpact.community.database.versions import read_version
from gridpact.community.payments.balances import (
    batches_of,
    booked_until,
    dues,
    entries_of,
    list_members_without_iban,
)
from gridpact.community.payments.batches import files_for_bank, require_issued_items
from gridpact.community.payments.debit_history import DebitHistory, UnclearReturn
from gridpact.community.payments.diverted_transfers import find_diverted_payers
from gridpact.community.payments.holds import find_suggested_members
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import Coverage, read_coverage
from gridpact.community.views.billing.checks import check_statements
from gridpact.community.views.books.cash_flow import BankMonth, Flows, sum_flows, summarize_month
from gridpact.community.views.books.cash_report import CashReport, compute_cash_report
from gridpact.community.views.books.entries import EntryRow, list_entries
from gridpact.community.views.books.invoice_list import InvoiceRow, label_namesakes, list_invoices
from gridpact.community.views.books.labels import KINDS, ON_ACCOUNT, OPENING, SALES
from gridpact.community.views.books.money_accounts import MoneyAccount, list_bank_accounts
from gridpact.community.views.books.records import Records, read_records
from gridpact.community.views.payments.open_amounts import OpenAmount, list_open_amounts
from gridpact.community.views.payments.reminders import DAYS, ReminderPlan, plan_reminders
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from gridpact.community.findings import Finding
    from gridpact.community.office import Office
    from gridpact.community.views.snapshot import Snapshot


class Subject(NamedTuple):
    """The member and the latest invoice, or sales account, that a payment reference stands for."""

    member: str
    name: str
    reference: str
    number: str | Message


@dataclass(frozen=True)
class Finances:
    """Documents, payments and all that follows from them. Each part is read on first use."""

    office: Office = field(compare=False)
    today: date
    version: tuple[object, ...]
    """Changes with the database, the settings and the PDFs, but not with the ledger's trades."""

    def as_money(self, cents: int) -> Money:
        """Return cents as a parameter of a message."""
        return Money(cents * NANO_PER_CENT, self.office.settings.currency)

    @cached_property
    def records(self) -> Records:
        """The journal with its vouchers."""
        return read_records(self.office)

    @cached_property
    def subjects(self) -> dict[str, Subject]:
        """The member and the latest invoice, or sales account, of each payment reference."""
        records = self.records
        names: dict[str, str | Message] = {}
        for member in records.parties:
            names[make_sales_reference(member)] = SALES
            names[make_opening_reference(member)] = OPENING
            names[make_account_reference(member)] = ON_ACCOUNT
            names[make_share_reference(member)] = KINDS["share"]
            names[make_share_reference(member, "repaid")] = KINDS["repayment"]
        subjects = {
            reference: Subject(member, records.parties[member].name, reference, names[reference])
            for reference, member in records.owners.items()
            if reference in names
        }
        return subjects | {
            document.reference: Subject(member, document.member.name, document.reference, number)
            for number, (_, member, document) in records.documents.items()
        }

    @cached_property
    def invoices(self) -> list[InvoiceRow]:
        """All documents with their payment state."""
        return label_namesakes(list_invoices(self.office, self.records, self.today), self.records)

    @cached_property
    def entries(self) -> dict[int, Entry]:
        """The entries by id."""
        return entries_of(self.office)

    @cached_property
    def unmatched(self) -> list[Entry]:
        """The bank entries that wait for a decision."""
        return [entry for entry in self.entries.values() if entry.state in PENDING]

    @cached_property
    def other_entries(self) -> dict[str, EntryRow]:
        """The bank and cash entries that pay no invoice, by voucher number."""
        return {row.voucher: row for row in list_entries(self.records)}

    @cached_property
    def booked_until(self) -> date | None:
        """The day up to which payments are known."""
        return booked_until(self.office)

    @cached_property
    def coverage(self) -> Coverage:
        """The days that the imported statements cover."""
        return read_coverage(self.office)

    @cached_property
    def statement_findings(self) -> list[Finding]:
        """The gaps between bank statements, and the books' differences from the bank."""
        return check_statements(self.office)

    @cached_property
    def books(self) -> Reconciliation:
        """The open items, indexed for matching bank entries. Pages must not change them."""
        return Reconciliation(self.office)

    @cached_property
    def likely_payers(self) -> set[str]:
        """The members to whom an unmatched or diverted bank entry may belong."""
        return {*(find_suggested_members(self.books) if self.unmatched else ()), *self.diverted}

    @cached_property
    def diverted(self) -> dict[str, str]:
        """The id of a bank entry that seems to be a member's but is booked otherwise, by member."""
        return find_diverted_payers(self.office)

    @cached_property
    def reminders(self) -> list[Reminder]:
        """All reminders, the oldest first."""
        with read_database(self.office.folder) as db:
            return select_reminders(db)

    @cached_property
    def reminder_plan(self) -> ReminderPlan:
        """The reminders that are due, with the usual deadline."""
        return plan_reminders(self.office, self.records, self.today, DAYS)

    @cached_property
    def next_files(self) -> SepaFiles:
        """The SEPA files that would be created today; empty if a problem prevents that."""
        try:
            files = files_for_bank(self.office, datetime.combine(self.today, time()))
            require_issued_items(self.office, files)
        except InputError as error:
            return SepaFiles(b"", b"", (), tuple(error.problems))
        return files

    @cached_property
    def unclear_returns(self) -> dict[str, UnclearReturn]:
        """The returned direct debits whose statement has no known reason, by entry."""
        return DebitHistory(self.office, batches_of(self.office)).unclear

    @cached_property
    def open_amounts(self) -> list[OpenAmount]:
        """The open amounts, problems first."""
        amounts = list_open_amounts(
            *(dues(self.office), self.records, self.next_files, self.reminders, self.today),
            coverage=self.coverage,
            likely_payers=self.likely_payers,
            diverted=self.diverted,
        )
        without_iban = list_members_without_iban(self.office)
        return [item._replace(lacks_iban=item.member in without_iban) for item in amounts]

    @cached_property
    def flows(self) -> Flows:
        """The movements of the bank account."""
        return _read_flows(self.office)

    @cached_property
    def bank_accounts(self) -> list[MoneyAccount]:
        """The bank accounts with their opening balances."""
        return list_bank_accounts(self.office)

    @property
    def is_bank_balance_known(self) -> bool:
        """Whether each bank account with entries has an opening balance."""
        return all(item.is_known or not item.movements for item in self.bank_accounts)

    @cached_property
    def last_cash_report(self) -> CashReport:
        """The cash report of the year that has ended last."""
        return compute_cash_report(self.office, self.records, self.today.year - 1)

    def summarize_month(self, day: date) -> BankMonth:
        """Return the bank accounts in the month of a day."""
        return summarize_month(self.flows, self.bank_accounts, day)


@cache_accounts
def _read_flows(office: Office) -> Flows:
    return sum_flows(read_records(office).journal)


_latest: list[Finances] = []
_lock = Lock()


def read_finances(snapshot: Snapshot, today: date) -> Finances:
    """Return the finances, reusing the last result while the records have not changed."""
    office = snapshot.office
    version = office.folder, office.settings, read_version(office.folder), snapshot.office_marks
    finances = Finances(office, today, version)
    with _lock:
        if finances not in _latest:
            _latest[:] = [finances]
        return _latest[0]
