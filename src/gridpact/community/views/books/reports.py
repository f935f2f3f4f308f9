"""The books as tables, which terminal, PDF, CSV and XLSX share."""

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.database.journal import Account
from gridpact.community.views.backups.unrecorded import describe_unknown_rows
from gridpact.community.views.books import labels
from gridpact.community.views.books.cash_tables import describe_cash_report
from gridpact.community.views.books.tables import Cell, Cents, Table
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.views.books.cash_report import CashReport
    from gridpact.community.views.books.entries import EntryRow
    from gridpact.community.views.books.invoice_list import InvoiceRow
    from gridpact.community.views.books.result import YearResult
    from gridpact.community.views.books.statements import AccountStatement

_NEUTRAL = Message(
    "Neutral entries are neither income nor costs. They include the counterpart of members' "
    "opening balances and of shares that were paid earlier, which stays there."
)


def tabulate_invoices(invoices: Sequence[InvoiceRow], *, is_brief: bool = False) -> Table:
    """Return the list of documents; the brief form fits a terminal."""
    header = (
        *(labels.DOCUMENT, Message("Kind"), labels.MEMBER, labels.PERIOD, labels.DATE, labels.DUE),
        *(labels.REFERENCE, labels.NET, labels.VAT, labels.TOTAL, labels.OPEN, labels.STATE),
    )
    rows: list[list[Cell]] = [
        [
            *(row.number, name_kind(row), row.name, row.period, row.day, row.due),
            row.reference,
            *map(Cents, (row.net_cents, row.vat_cents, row.total_cents, row.open_cents)),
            labels.STATES[row.state],
        ]
        for row in invoices
    ]
    omitted = (labels.PERIOD, labels.DATE, labels.REFERENCE, labels.NET, labels.VAT)
    columns = [index for index, name in enumerate(header) if not (is_brief and name in omitted)]
    rows = [[row[index] for index in columns] for row in rows]
    return Table(Message("Invoices"), [header[index] for index in columns], rows)


def name_kind(row: InvoiceRow) -> Message:
    """Return the kind of a document as the lists of invoices name it."""
    if row.seller and row.kind == "invoice":
        return labels.SELLERS_INVOICE
    return labels.name_row(row)


def tabulate_entries(entries: Sequence[EntryRow]) -> Table:
    """Return a table of the bank and cash entries that belong to no invoice."""
    header = (
        *(labels.VOUCHER, labels.DATE, labels.AMOUNT, labels.STATE, labels.CATEGORY),
        *(labels.RATE, labels.TEXT),
    )
    rows: list[list[Cell]] = [
        [
            *(row.voucher, row.day, Cents(row.cents), labels.STATES[row.state], row.category),
            *(_name_rate(row.vat_permille), row.text),
        ]
        for row in entries
    ]
    return Table(Message("Other entries"), header, rows)


def tabulate_member_balances(statements: Sequence[AccountStatement]) -> Table:
    """Return the members' balances at the start and the end of the year."""
    header = (Message("Member id"), labels.MEMBER, labels.OPENING, labels.CLOSING)
    rows: list[list[Cell]] = [
        [item.member, item.name, Cents(item.opening_cents), Cents(item.closing_cents)]
        for item in statements
    ]
    return Table(labels.ACCOUNTS[Account.MEMBERS], header, rows)


def describe_year(cash: CashReport, result: YearResult, currency: str) -> list[Table | Message]:
    """Return the cash report, the result, the VAT totals and the trial balance, with notes."""
    return [
        *describe_cash_report(cash, currency),
        _tabulate_result(result),
        Message("Invoices and credit notes count in the year of their date, whether paid or not."),
        *_list_notes(result, currency),
        tabulate_vat(result),
        *_list_gaps(result),
        *_list_vat_notes(result),
        _tabulate_balances(result, cash),
        Message("Debit balances are positive."),
        *([_NEUTRAL] if any(row.account is Account.NEUTRAL for row in result.balances) else []),
    ]


def _tabulate_result(result: YearResult) -> Table:
    names = labels.ACCOUNTS | {Account.INPUT_VAT: Message("Non-deductible input VAT")}
    rows: list[list[Cell]] = [
        [names[row.account], row.category, Cents(row.cents)] for row in result.rows
    ]
    title = Message("Result")
    header = (Message("Account"), labels.CATEGORY, labels.AMOUNT)
    return Table(title, header, rows, (title, "", Cents(result.result_cents)))


def _list_gaps(result: YearResult) -> list[Message]:
    notes = [describe_unknown_rows(result.unknown_rows)] if result.unknown_rows else []
    if result.unrecorded_entries:
        notes.append(
            Message(
                "These figures are incomplete: the ledger has {count} entry that the books lack.",
                "These figures are incomplete: the ledger has {count} entries that the books lack.",
                count=result.unrecorded_entries,
            )
        )
    return notes


def _list_notes(result: YearResult, currency: str) -> list[Message]:
    notes = _list_gaps(result)
    if result.suspense_entries:
        notes.append(
            Message(
                "The result is incomplete: {count} bank entry of {amount} is not assigned yet.",
                "The result is incomplete: {count} bank entries of {amount} in total are not "
                "assigned yet.",
                count=result.suspense_entries,
                amount=Money(result.suspense_cents * NANO_PER_CENT, currency),
            )
        )
    if result.possible_duplicates:
        notes.append(
            Message(
                "{count} bank entry may be a duplicate and is not in the books yet.",
                "{count} bank entries may be duplicates and are not in the books yet.",
                count=result.possible_duplicates,
            )
        )
    if cents := result.from_earlier_years_cents:
        notes.append(
            Message(
                "The result includes {amount} from documents for earlier years' periods.",
                amount=Money(cents * NANO_PER_CENT, currency),
            )
        )
    if cents := result.billed_later_cents:
        notes.append(
            Message(
                "The result excludes {amount} from documents for this year's periods that are "
                "dated in a later year.",
                amount=Money(cents * NANO_PER_CENT, currency),
            )
        )
    return notes


def tabulate_vat(result: YearResult) -> Table:
    """Return the VAT totals, and the VAT payable."""
    sales = [row for row in result.vat if row.side == "sales"]
    purchases = [row for row in result.vat if row.side == "purchases" and row.category != "AE"]
    groups = (
        (labels.VAT_SIDES["sales"], sales),
        (Message("Owed as the buyer"), result.reverse_charge),
        (labels.VAT_SIDES["purchases"], [*purchases, *result.reverse_charge]),
    )
    rows: list[list[Cell]] = [
        [
            *(name, labels.VAT_CATEGORIES.get(row.category, row.category)),
            *(_name_rate(row.rate_permille), Cents(row.net_cents), Cents(row.vat_cents)),
        ]
        for name, group in groups
        for row in group
    ]
    # The purchases show all of their VAT, so the part that is not deducted is added back.
    rows += (
        [Message("Non-deductible input VAT"), "", "", "", Cents(-row.cents)]
        for row in result.rows
        if row.account is Account.INPUT_VAT
    )
    header = (Message("Kind"), labels.CATEGORY, labels.RATE, labels.NET, labels.VAT)
    total = (Message("VAT payable"), "", "", "", Cents(result.vat_payable_cents))
    return Table(Message("VAT totals"), header, rows, total)


def _list_vat_notes(result: YearResult) -> Iterator[Message]:
    if result.is_vat_by_supply and result.vat:
        yield Message("VAT on sales counts in the year of supply, unless that was locked already.")
    if any(not row.rate_permille for row in result.reverse_charge):  # The profile has no rate.
        yield Message("The VAT that the community owes under reverse charge is not included.")


def _tabulate_balances(result: YearResult, cash: CashReport) -> Table:
    """Return the journal's trial balance, with the opening balances that the journal lacks."""
    amounts = {Account.BANK: [0, 0, 0], Account.CASH: [0, 0, 0]} | {
        row.account: [row.opening_cents, row.debit_cents, row.credit_cents]
        for row in result.balances
    }
    carried = [0, 0, 0]
    for account in (Account.BANK, Account.CASH):
        opening_cents = sum(item.opening_cents for item in cash.accounts if item.account is account)
        carried[0] += amounts[account][0] - opening_cents
        amounts[account][0] = opening_cents
    named = [(labels.ACCOUNTS[account], values) for account, values in amounts.items()]
    rows: list[list[Cell]] = [
        [name, *map(Cents, (opening, debit, credit, opening + debit - credit))]
        for name, (opening, debit, credit) in (*named, (labels.CARRY_FORWARD, carried))
        if opening or debit or credit
    ]
    header = (Message("Account"), labels.OPENING, labels.DEBIT, labels.CREDIT, labels.CLOSING)
    debit_cents = sum(row.debit_cents for row in result.balances)
    credit_cents = sum(row.credit_cents for row in result.balances)
    total = (labels.TOTAL, "", Cents(debit_cents), Cents(credit_cents), "")
    return Table(Message("Trial balance"), header, rows, total)


def _name_rate(rate_permille: int) -> Message | str:
    return Message("{rate}%", rate=Decimal(rate_permille).scaleb(-1)) if rate_permille else ""
