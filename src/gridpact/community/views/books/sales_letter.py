"""A seller's statement as a letter and as a CSV file."""

from datetime import date
from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.community.views.books import labels
from gridpact.community.views.books.pdf import Letter
from gridpact.community.views.books.tables import Cell, Cents, Table, mark_rehearsal, write_csv
from gridpact.core.text.translation import Energy, Message, Money, Translator
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.invoicing.types import Party
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.community.views.books.sales import Sale, SalesStatement

ROUTES = {
    "direct": Message("Directly", context="payment route"),
    "organiser": Message("Through the organiser", context="payment route"),
    "gift": Message("Gift"),
}
BUYER, ROUTE = Message("Buyer"), Message("Payment", context="payment route")
COLUMNS = {
    "energy_wh": Message("Energy sold", context="quantity"),
    "gift_wh": Message("Energy given away"),
    "net_cents": labels.NET,
    "vat_cents": labels.VAT,
    "total_cents": labels.TOTAL,
    "received_cents": Message("Received", context="money"),
    "paid_out_cents": Message("Paid out", context="payment state"),
    "open_cents": labels.OPEN,
}
"""The headings of the amounts of a `Sale`."""
_INVOICED = "energy_wh", "net_cents", "vat_cents", "total_cents"
_PAID = "received_cents", "paid_out_cents", "open_cents"
_BASIS = Message(
    "Invoices count in the month that they bill, and cancellations are negative. Received is what "
    "the organiser has collected for you, or what you have marked as paid. Payouts count once the "
    "bank has booked them, first for the money that was collected first. "
    "This statement is not an invoice."
)


def name_period(period: str, translator: Translator) -> str:
    """Return the name of a month such as `2026-11`, or a year as it is."""
    return translator.format_month(date.fromisoformat(f"{period}-01")) if "-" in period else period


def describe_balance(statement: SalesStatement, currency: str) -> Message | None:
    """Return a sentence on the seller's balance with the organiser, unless that is zero."""
    amount = Money(abs(statement.held_cents) * NANO_PER_CENT, currency)
    if statement.held_cents > 0:
        return Message("The organiser holds {amount} for you, over all months.", amount=amount)
    if statement.held_cents < 0:
        return Message(
            "You have been paid {amount} more than is collected for you, because a payment came "
            "back or an invoice was reduced. It is deducted from your next payouts, unless you "
            "transfer it to the organiser with the reference {reference}.",
            amount=amount,
            reference=statement.reference,
        )
    return None


def compose_sales_statement(
    settings: Settings, statement: SalesStatement, seller: Party, today: date
) -> Letter:
    """Return the statement as a letter in the community's language."""
    translator = Translator(settings.language, settings.country)
    sold = [sale for sale in statement.sales if sale.route != "gift"]
    paid = [sale for sale in sold if sale.state != "cancelled" or sale.received_cents]
    tables = [
        _tabulate(Message("Invoices"), sold, _INVOICED),
        _tabulate(Message("Payments", context="navigation"), paid, _PAID, with_route=True),
        _tabulate(
            Message("Gifts"), [sale for sale in statement.sales if sale.gift_wh], ["gift_wh"]
        ),
    ]
    if len({sale.period for sale in sold}) > 1:
        tables.insert(0, _tabulate_buyers(sold))
    parts: list[Table | Message] = [table for table in tables if table.rows]
    parts = parts or [Message("No invoice was issued in your name for this period.")]
    parts += statement.list_notes(settings.currency)
    if balance := describe_balance(statement, settings.currency):
        parts.append(balance)
    period = name_period(statement.period, translator)
    title = Message("Statement of your sales, {period}", period=period)
    return Letter(title, today, seller, [*parts, _BASIS])


def write_sales_csv(office: Office, statement: SalesStatement, translator: Translator) -> bytes:
    """Return the statement with one row for each document, and energy in kWh."""
    header = (
        *(BUYER, labels.DOCUMENT, Message("Cancels"), labels.PERIOD, labels.DATE, ROUTE),
        *(
            Message("{quantity}, kWh", quantity=name) if field.endswith("_wh") else name
            for field, name in COLUMNS.items()
        ),
    )
    rows: list[list[Cell]] = [
        [
            *(sale.name, sale.number, sale.cancels, sale.period, sale.day, ROUTES[sale.route]),
            *_sum_up([sale], list(COLUMNS)),
        ]
        for sale in statement.sales
    ]
    table = Table(labels.SALES, header, rows)
    return write_csv(mark_rehearsal(table) if office.is_rehearsal else table, translator)


def _tabulate(
    title: Message, sales: Sequence[Sale], fields: Sequence[str], *, with_route: bool = False
) -> Table:
    header = [labels.DOCUMENT, *([ROUTE] if with_route else []), BUYER]
    rows: list[list[Cell]] = []
    for sale in sales:
        route = [ROUTES[sale.route]] if with_route else []
        rows.append([sale.number, *route, sale.name, *_sum_up([sale], fields)])
    total = [labels.TOTAL, *[""] * (len(header) - 1), *_sum_up(sales, fields)]
    return Table(title, [*header, *(COLUMNS[field] for field in fields)], rows, total)


def _tabulate_buyers(sales: Sequence[Sale]) -> Table:
    rows: list[list[Cell]] = [
        [name, *_sum_up(list(group), _INVOICED)]
        for (name, _), group in groupby(sales, lambda sale: (sale.name, sale.buyer))
    ]
    header = [BUYER, *(COLUMNS[field] for field in _INVOICED)]
    return Table(Message("By buyer"), header, rows, [labels.TOTAL, *_sum_up(sales, _INVOICED)])


def _sum_up(sales: Sequence[Sale], fields: Sequence[str]) -> list[Cell]:
    totals = {field: sum(getattr(sale, field) for sale in sales) for field in fields}
    return [Energy(n) if field.endswith("_wh") else Cents(n) for field, n in totals.items()]
