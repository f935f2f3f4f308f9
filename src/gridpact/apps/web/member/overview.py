"""The member's start page."""

from datetime import date
from typing import Any

from litestar import Response, get, route
from litestar.params import FromQuery

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import (
    MEMBERS_ONLY,
    find_last_day,
    find_late_billed_day,
    find_person,
    require_person,
)
from gridpact.apps.web.member.allowances import offers_allowances
from gridpact.apps.web.member.best_time import find_best_time
from gridpact.apps.web.member.certificates import offers_certificates
from gridpact.apps.web.member.daily_bills import list_daily_bills
from gridpact.apps.web.member.devices import check_device, check_silence
from gridpact.apps.web.member.energy import EnergyReader
from gridpact.apps.web.member.grid_limits import summarize_grid_limits
from gridpact.apps.web.member.invoices import InvoiceRow, list_rows
from gridpact.apps.web.member.payment_state import sum_open_amounts
from gridpact.apps.web.member.periods import Length
from gridpact.apps.web.member.schedule import offers_schedule
from gridpact.apps.web.member.supplier_form import handle_supplier_form
from gridpact.apps.web.member.supply.signing import open_reader
from gridpact.apps.web.member.trading.supplier import find_supplier_terms
from gridpact.community.billing.market_notes import note_replaced_days
from gridpact.community.views.members.meters import list_meters
from gridpact.community.views.readings.devices.silence import bills_devices
from gridpact.energy.tables.calendar import days_between


@get("/me", guards=MEMBERS_ONLY, sync_to_thread=True)
def show_overview(
    request: WebRequest, period: FromQuery[Length] = "day", day: FromQuery[date | None] = None
) -> Response[str]:
    """Show the member's open amount and energy, with links to everything else."""
    context = get_context(request)
    person, reader = find_person(context), EnergyReader(context)
    view = reader.read_period(period, day)
    left_on = find_last_day(person) if person else date.max
    has_left = left_on < context.today
    consumes = person is None or any(point.takes for point in person.member.holdings)
    # A refresh replaces only the live cards, so reading the money would be wasted.
    is_refresh = "x-refresh" in request.headers
    supply = open_reader(context) if context.folder.has_contracts else None
    money = context.community.read().money if person and not is_refresh else None
    rows = list_rows(context) if money else []
    with context.folder.read_ledger() as ledger:
        has_billed_device = person is not None and bills_devices(ledger, context.today)
        ends = (view.period.first, view.period.last) if view and person else ()
        had_billed_device = any(bills_devices(ledger, end) for end in ends)
    replaced = []
    if view and had_billed_device:
        days = days_between(view.period.first, view.period.last)
        replaced = list(note_replaced_days(context.community.read().office, context.member, days))
    return render(
        request,
        "member/overview.html",
        status=404 if day and not (view and (view.totals.days or view.plot)) else 200,
        name=(person.member.party.street or person.member.name) if person else context.member,
        holder=person.member.name if person and person.member.party.street else "",
        left_on=left_on if has_left else None,
        billed_until=find_late_billed_day(context) if person and has_left else None,
        supply=supply,
        news=supply.list_news(context.translator) if supply else [],
        device=check_device(context) if person and not is_refresh else None,
        meter=check_silence(context, context.member),
        has_billed_device=has_billed_device,
        replaced=replaced,
        split=reader.read_split(),
        view=view,
        best_time=find_best_time(context) if consumes and not has_left else None,
        has_supplier=not (has_left or is_refresh) and find_supplier_terms(context) is not None,
        has_schedule=offers_schedule(context),
        has_certificates=offers_certificates(context),
        has_allowances=offers_allowances(context),
        grid=summarize_grid_limits(context, view.period.day if view and period == "day" else None),
        meters=list_meters(context.folder.path, person) if person else [],
        invoices=_select_latest(rows),
        is_overdue=any(row.state.tone == "bad" and row.state.transfer_cents for row in rows),
        sums=sum_open_amounts(context.community.read(), context.member) if money else None,
        accrual=money and money.sum_accrual(context.folder.history.list_days, context.member),
        bills=[] if person or is_refresh else list_daily_bills(context)[:1],
    )


@route("/me/supplier", http_method=["GET", "POST"], guards=MEMBERS_ONLY, sync_to_thread=True)
def edit_supplier_prices(request: WebRequest) -> Response[Any]:
    """Show or save the prices of the member's own supplier."""
    return handle_supplier_form(request, require_person(get_context(request)), "/me")


def _select_latest(rows: list[InvoiceRow]) -> list[InvoiceRow]:
    """Return the valid documents of the last period, or the cancellation if none is left."""
    latest = [row for row in rows if row.document.last_day == rows[0].document.last_day]
    cancelled = {row.document.cancels for row in latest}
    valid = [
        row for row in latest if not (row.document.cancels or row.document.number in cancelled)
    ]
    return valid or latest[:1]
