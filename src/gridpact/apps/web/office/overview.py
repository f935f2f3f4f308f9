"""The office's overview: a month's key figures, the to-do list, readings, members and money."""

from datetime import date, timedelta
from typing import Any

from litestar import Response, get
from litestar.params import FromQuery

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.books.money import list_months, plot_money, summarize_bank_account
from gridpact.apps.web.office.members.listing import list_tabs
from gridpact.apps.web.office.members.rows import list_rows
from gridpact.apps.web.office.readings.calendar import build_month
from gridpact.apps.web.office.tasks import list_open_tasks
from gridpact.community.views.books.cash_flow import shift_month
from gridpact.community.views.energy.types import Totals, sum_by_month
from gridpact.community.views.payments.open_amounts import list_debts
from gridpact.community.views.summary.types import Saving

_MEMBER_ROWS = 7


@get("/", sync_to_thread=True)
def show_overview(request: WebRequest, month: FromQuery[str] = "") -> Response[Any]:
    """Show the overview for a month, by default the last one that has ended."""
    context = get_context(request)
    snapshot, today, history = context.community.read(), context.today, context.folder.history
    months = _list_months(history.find_span(), today)
    ended = [first for first in months if first < today.replace(day=1)]
    chosen = [first for first in months if f"{first:%Y-%m}" == month]
    first = (chosen or ended or months)[0]
    previous, last = shift_month(first, -1), shift_month(first, 1) - timedelta(1)
    totals = sum_by_month(history.sum_days(previous, last))
    finances = get_finances(request)
    shown_months = (first, last + timedelta(1)) if last < today else (previous, first)
    member_rows = list_rows(context, first, last)
    money = snapshot.money
    savings = money.sum_savings(first, last) or money.estimate_savings(
        history.sum_members, first, last
    )
    # A member who has left can still get a document, for a correction.
    former = {
        person.id
        for person in snapshot.members
        if all(holding.last_day < first for holding in person.member.points)
    }
    erased = {person.id for person in snapshot.people.values() if person.is_forgotten}
    periods = [(start, end) for start, end in money.periods if start <= last and first <= end]
    return render(
        request,
        "office/overview.html",
        months=months,
        month=first,
        previous_month=previous,
        totals=totals.get(first, Totals()),
        previous=totals.get(previous, Totals()),
        saving=sum(savings.values(), Saving()),
        saver_count=len(savings.keys() - former),
        has_erased=any(erased & money.sum_savings(*period).keys() for period in periods if erased),
        member_count=len(snapshot.members),
        member_rows=member_rows[:_MEMBER_ROWS],
        member_tabs=list_tabs(member_rows, {"month": f"{first:%Y-%m}"}),
        debts=list_debts(amount.due for amount in finances.open_amounts),
        tasks=list_open_tasks(request),
        calendars=[build_month(snapshot, day, today) for day in shown_months],
        money_plot=plot_money(
            list_months(finances, today), context.translator, context.site.currency
        ),
        bank_account=summarize_bank_account(finances, first),
    )


def _list_months(span: tuple[date, date] | None, today: date) -> list[date]:
    """Return the first days of the months with settled energy, the latest first, or today's."""
    first, last = span or (today, today)
    count = 12 * (last.year - first.year) + last.month - first.month + 1
    return [shift_month(last, -index) for index in range(count)]
