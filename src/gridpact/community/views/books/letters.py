"""The content of members' letters: account statements, producers' statements and reminders."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.database.opening_balances import parse_account_reference
from gridpact.community.invoicing.references import is_share_reference, make_reference
from gridpact.community.views.books import labels
from gridpact.community.views.books.pdf import Letter, Transfer
from gridpact.community.views.books.tables import Cell, Cents, Table
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Energy, Message, Money, Translator, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from gridpact.community.database.reminders import Reminder
    from gridpact.community.views.books.records import Records
    from gridpact.community.views.books.statements import AccountStatement, ProducerStatement
    from gridpact.community.views.summary.service import MoneyView
    from gridpact.community.views.summary.types import MoneySummary


def describe_money(
    summary: MoneySummary, currency: str, year: int | None = None
) -> list[Table | Message]:
    """Return a member's money summary, followed by the prices that its saving assumes.

    Args:
        year: the year of the statement that ends with the summary, if there is one.
    """
    saving, paid_cents = summary.saving, summary.paid_cents
    net = Message("You paid, less what you received")
    if paid_cents < 0:
        net = Message("You received, less what you paid")
    rows: list[list[Cell]] = [
        [Message("You owe today"), Cents(summary.owed_cents)],
        [Message("You are owed today"), Cents(summary.credit_cents)],
        [net, Cents(abs(paid_cents))],
    ]
    header = (labels.DESCRIPTION, labels.AMOUNT)
    payments = Table(Message("Owed and paid"), header, rows)
    if not saving.periods and year:  # The statement may list an invoice for the year before.
        text = Message(
            "This statement shows no saving, because you have no invoice or credit note for a "
            "period within {year}. A saving counts in the year of the invoiced period, whatever "
            "the invoice's date is.",
            year=str(year),
        )
        return [payments, text]
    if not saving.periods:
        return [
            payments,
            Message(
                "You have no invoice or credit note whose period lies within these days, so there "
                "is no saving after fees."
            ),
        ]
    energy = Message("Loss on energy") if saving.energy_cents < 0 else Message("Saved on energy")
    rows = [
        [energy, Cents(saving.energy_cents)],
        [Message("Fees and other items"), Cents(-saving.fees_cents)],
    ]
    result = Message("Loss after fees") if saving.cents < 0 else Message("Saved after fees")
    total = (result, Cents(saving.cents))
    return [
        payments,
        Table(Message("Your saving"), header, rows, total),
        join_messages(" ", *saving.describe(get_price_unit(currency))),
    ]


def _describe_year(
    records: Records, money: MoneyView, member: str, year: int
) -> list[Table | Message]:
    summary = money.summarize(member, date(year, 1, 1), date(year, 12, 31))
    return describe_money(summary, records.settings.currency, year)


def compose_account_statement(
    records: Records, money: MoneyView, statement: AccountStatement, today: date
) -> Letter:
    """Return a member's account statement with a running balance."""
    balance_cents, year = statement.opening_cents, statement.year
    rows: list[list[Cell]] = [[date(year, 1, 1), "", labels.OPENING, "", Cents(balance_cents)]]
    for line in statement.lines:
        balance_cents += line.cents
        amounts = Cents(line.cents), Cents(balance_cents)
        rows.append([line.day, line.number, labels.name_row(line), *amounts])
    end = min(today, date(year, 12, 31))
    header = (labels.DATE, labels.DOCUMENT, labels.DESCRIPTION, labels.AMOUNT, Message("Balance"))
    total = (end, "", labels.CLOSING, "", Cents(statement.closing_cents))
    amount = Money(abs(statement.closing_cents) * NANO_PER_CENT, records.settings.currency)
    if statement.closing_cents > 0:
        summary = Message("On {day}, you owed the community {amount}.", day=end, amount=amount)
    elif statement.closing_cents < 0:
        summary = Message("On {day}, the community owed you {amount}.", day=end, amount=amount)
    else:
        summary = Message("On {day}, your account was balanced.", day=end)
    title = Message("Account statement {year}", year=str(year))
    table = Table(Message("Invoices, credit notes and payments"), header, rows, total)
    parts: list[Table | Message] = [
        table,
        summary,
        *_describe_year(records, money, statement.member, year),
    ]
    return Letter(title, today, records.parties[statement.member], parts)


def compose_producer_statement(
    records: Records, money: MoneyView, statement: ProducerStatement, today: date
) -> Letter:
    """Return a producer's annual statement."""
    translator = Translator(records.settings.language, records.settings.country)
    rows: list[list[Cell]] = [
        [
            note.number,
            translator.format_period(note.first_day, note.last_day),
            *_list_amounts(note.energy_wh, note.net_cents, note.vat_cents),
        ]
        for note in statement.credit_notes
    ]
    header = (
        *(labels.DOCUMENT, labels.PERIOD, Message("Energy")),
        *(labels.NET, labels.VAT, labels.TOTAL),
    )
    amounts = _list_amounts(statement.energy_wh, statement.net_cents, statement.vat_cents)
    credit_notes = Message("Credit notes")
    payments: list[list[Cell]] = [
        [Message("Owed to you at the start of the year"), Cents(statement.opening_cents)],
        [credit_notes, amounts[-1]],
    ]
    for kind, cents in statement.settlements.items():
        payments.append([labels.KINDS[kind], Cents(-cents)])
    end = min(today, date(statement.year, 12, 31))
    closing = (Message("Owed to you on {day}", day=end), Cents(statement.closing_cents))
    parts: list[Table | Message] = [
        Table(credit_notes, header, rows, (labels.TOTAL, "", *amounts)),
        Table(Message("Payouts"), (labels.DESCRIPTION, labels.AMOUNT), payments, closing),
        Message(
            "Credit notes count in the year of their date, and payouts in the year in which the "
            "bank booked them. Cancellations are negative. This statement is not an invoice."
        ),
        *_describe_year(records, money, statement.member, statement.year),
    ]
    title = Message("Annual statement of your feed-in {year}", year=str(statement.year))
    return Letter(title, today, records.parties[statement.member], parts)


def _list_amounts(energy_wh: int, net_cents: int, vat_cents: int) -> list[Cell]:
    return [Energy(energy_wh), Cents(net_cents), Cents(vat_cents), Cents(net_cents + vat_cents)]


def name_reminder(level: int) -> Message:
    """Return the title of a reminder."""
    titles = Message("Payment reminder"), Message("Second reminder"), Message("Final reminder")
    return titles[level - 1]


def compose_reminder(records: Records, reminder: Reminder, known_until: date | None) -> Letter:
    """Return a reminder; `known_until` is the day of the latest imported bank entry."""
    rows: list[list[Cell]] = []
    transfers = []
    for item in reminder.items:
        if item.number not in records.documents:  # a share, an opening balance or an advance
            is_share = is_share_reference(reference := make_reference(item.number))
            label = labels.KINDS["share" if is_share else "opening_balance"]
            if parse_account_reference(reference):
                label = labels.ON_ACCOUNT
            rows.append([label, "", "", Cents(item.cents)])
            transfers.append(Transfer(item.cents, reference, item.number))
            continue
        document = records.documents[item.number].document
        rows.append([item.number, document.issued, document.due, Cents(item.cents)])
        # One transfer for each invoice, so that the payment can be matched by its reference.
        transfers.append(Transfer(item.cents, document.reference, item.number))
    header = (labels.DOCUMENT, labels.DATE, labels.DUE, labels.OPEN)
    parts: list[Message | Table | Transfer] = [
        Message(
            "The following is still open. Please transfer each amount with its own reference by "
            "{day}.",
            day=reminder.due,
        )
        if any(item.number not in records.documents for item in reminder.items)
        else Message(
            "We have not yet received your payment for the following invoice. "
            "Please transfer the open amount by {day}.",
            "We have not yet received your payment for the following invoices. "
            "Please transfer each open amount with its own reference by {day}.",
            count=len(rows),
            day=reminder.due,
        ),
        Table(Message("Open amounts"), header, rows, (labels.TOTAL, "", "", Cents(reminder.cents))),
        *transfers,
    ]
    if known_until:
        parts.append(Message("Payments up to {day} are included.", day=known_until))
    parts.append(Message("If you have paid in the meantime, please disregard this letter."))
    member = records.parties[reminder.member]
    return Letter(name_reminder(reminder.level), reminder.day, member, parts)
