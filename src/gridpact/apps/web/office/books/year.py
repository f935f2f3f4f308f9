"""The report of a year, and its lists of invoices and of members' accounts."""

from datetime import date
from typing import TYPE_CHECKING

from litestar import Response, get
from litestar.exceptions import NotFoundException

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.books.energy import plot_energy
from gridpact.apps.web.office.books.money import list_months, plot_money
from gridpact.apps.web.office.payments.listing import build_listing, spell_amount
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.year_lock import read_locked_year
from gridpact.community.views.books import labels
from gridpact.community.views.books.cash_report import compute_cash_report
from gridpact.community.views.books.export import list_active_accounts
from gridpact.community.views.books.reports import describe_year, name_kind
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.books.sales import compute_sales_statements
from gridpact.community.views.books.sales_letter import name_period
from gridpact.community.views.books.statements import (
    compute_producer_statements,
    sum_member_balances,
)
from gridpact.community.views.books.tables import Table, format_cell
from gridpact.community.views.energy.types import Totals, add_totals, sum_by_month
from gridpact.community.views.payments.finances import Finances
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable

YEARS = range(1970, 10_000)


@get("/reports", sync_to_thread=True)
def show_year(request: WebRequest) -> Response[str]:
    """Show the year's money and energy, with the downloads of its books."""
    context, finances = get_context(request), get_finances(request)
    year, translator, currency = read_year(request), context.translator, context.site.currency
    first, last = date(year, 1, 1), date(year, 12, 31)
    result = compute_result(finances.records, year)
    cash = compute_cash_report(finances.office, finances.records, year)
    energy = sum_by_month(context.folder.history.sum_days(first, last))
    # Both charts and the table have the same months: from the first to the last with any data.
    active = [day.month for day in (*energy, *finances.flows) if day.year == year] or [1]
    months = list_months(finances, date(year, max(active), 1), max(active) - min(active) + 1)
    energy = {month.first_day: energy.get(month.first_day, Totals()) for month in months}
    total = add_totals(energy.values())
    return render_report(
        request,
        "year",
        result=result,
        is_over=year < context.today.year,
        is_locked=year <= read_locked_year(finances.office.folder),
        income_cents=sum(row.cents for row in result.rows if row.cents > 0),
        cash=cash,
        tables=_attach_notes(describe_year(cash, result, currency)),
        format_cell=lambda cell: format_cell(cell, translator, currency),
        months=months,
        money_plot=plot_money(months, translator, currency),
        energy=energy,
        total=total,
        energy_plot=plot_energy(energy, translator) if total.import_wh else None,
        open_cents=list(sum_member_balances(finances.records, year).values()),
    )


@get("/reports/invoices", sync_to_thread=True)
def show_invoices(request: WebRequest) -> Response[str]:
    """List the year's documents with their payment state."""
    year = read_year(request)
    listing = build_listing(
        request,
        [row for row in reversed(get_finances(request).invoices) if row.day.year == year],
        lambda row: (
            row.number,
            row.name,
            row.period,
            row.reference,
            spell_amount(row.total_cents),
        ),
        {
            "open": (labels.OPEN, lambda row: bool(row.open_cents)),
            "overdue": (Message("Overdue"), lambda row: row.state == "overdue"),
        },
        kept={"year": str(year)},
    )
    return render_report(request, "invoices", listing=listing, labels=labels, name_kind=name_kind)


@get("/reports/accounts", sync_to_thread=True)
def show_accounts(request: WebRequest) -> Response[str]:
    """List the members' balances, with their statements."""
    year, records = read_year(request), get_finances(request).records
    accounts = sorted(list_active_accounts(records, year), key=lambda row: -abs(row.closing_cents))
    producers = {statement.member for statement in compute_producer_statements(records, year)}
    listing = build_listing(
        request,
        accounts,
        lambda row: (row.name, records.parties[row.member].street),
        {"producers": (Message("Producers"), lambda row: row.member in producers)},
        kept={"year": str(year)},
    )
    return render_report(
        request, "accounts", listing=listing, producers=producers, parties=records.parties
    )


@get("/reports/sales", sync_to_thread=True)
def show_sellers(request: WebRequest) -> Response[str]:
    """List the sellers' totals of the year or of `?period=2026-11`, with their statements."""
    year, finances = str(read_year(request)), get_finances(request)
    period, parties = request.query_params.get("period") or year, finances.records.parties
    months = {item.period for item in issued_documents(finances.office) if item.document.organiser}
    names = [year, *sorted(month for month in months if month.startswith(year))]
    if period not in names:
        raise NotFoundException
    listing = build_listing(
        request,
        compute_sales_statements(finances.office, period),
        lambda row: (parties[row.seller].name, parties[row.seller].street),
        {},
        kept={"year": year, "period": period},
    )
    periods = {name: name_period(name, get_context(request).translator) for name in names}
    return render_report(
        request, "sales", listing=listing, parties=parties, period=period, periods=periods
    )


def read_year(request: WebRequest) -> int:
    """Return the year of `?year=`, or the current one."""
    text = request.query_params.get("year") or str(get_context(request).today.year)
    if len(text) != 4 or not text.isdecimal() or int(text) not in YEARS:
        raise NotFoundException
    return int(text)


def _list_years(request: WebRequest, finances: Finances) -> list[int]:
    span = get_context(request).folder.history.find_span() or ()
    days = [finances.today, *span, *(row.day for row in finances.records.journal)]
    return sorted({day.year for day in days} | {read_year(request)})


def _attach_notes(parts: Iterable[Table | Message]) -> list[tuple[Table, list[Message]]]:
    tables: list[tuple[Table, list[Message]]] = []
    for part in parts:
        if isinstance(part, Table):
            tables.append((part, []))
        else:
            tables[-1][1].append(part)
    return tables


def render_report(
    request: WebRequest, name: str, status: int = 200, **values: object
) -> Response[str]:
    """Render a page in the frame of the reports, which links to the other years."""
    years = [str(year) for year in _list_years(request, get_finances(request))]
    year, template = str(read_year(request)), f"office/books/{name}.html"
    return render(request, template, status=status, year=year, years=years, **values)
