"""A member's page: data, metering points, mandate, energy, account and access."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import date
from functools import partial
from typing import Any

from litestar import Response, get, route
from litestar.params import FromPath

from gridpact.apps.web.charts.plot import Plot, choose_ticks
from gridpact.apps.web.data.period_saving import sum_office_saving
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.supplier_form import handle_supplier_form
from gridpact.apps.web.office.members.access import can_mail
from gridpact.apps.web.office.members.instructions import has_agents, summarize_limits
from gridpact.apps.web.office.members.labels import describe_value
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.office.members.rows import read_standings
from gridpact.community.members.applications import find_approved
from gridpact.community.members.change_requests import list_own_requests
from gridpact.community.members.fields import LABELS, format_details, format_point
from gridpact.community.members.preferences import read_preferences
from gridpact.community.members.requested_values import KIND_LABELS
from gridpact.community.views.books.invoice_list import list_invoices
from gridpact.community.views.books.labels import KINDS, STATES, name_row
from gridpact.community.views.books.statements import compute_account_statements
from gridpact.community.views.energy.types import Totals, add_totals, sum_by_month
from gridpact.community.views.payments.finances import read_finances
from gridpact.community.views.readings.devices.silence import find_silent_meters
from gridpact.community.views.readings.eda import read_point_states
from gridpact.core.text.translation import Energy, Message, Translator
from gridpact.core.units import WH_PER_KWH
from gridpact.energy.tables.calendar import LAST_DATE

_KINDS = KINDS | {"payment": Message("Payment received"), "payout": Message("Payout")}
_TONES = {"paid": "ok", "overdue": "bad", "open": "wait", "under_way": "wait", "overpaid": "wait"}


@get("/members/{member_id:str}", sync_to_thread=True)
def show_member(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show a member, with the energy and the account of one year."""
    context, (snapshot, person) = get_context(request), find_member(request, member_id)
    office, member, accounts = snapshot.office, person.member, context.site.accounts
    standing = read_standings(snapshot, context.now)[member_id]
    finances = read_finances(snapshot, context.today)
    history = context.folder.history
    months = sum_by_month(history.list_days(member_id, date.min, date.max))
    records = finances.records
    own_records = replace(
        records,
        journal=[row for row in records.journal if row.member == member_id],
        documents={
            key: item for key, item in records.documents.items() if item.member == member_id
        },
        parties={member_id: member.party},
    )
    invoices = list_invoices(office, own_records, context.today)
    used_years = {day.year for day in (*months, *(row.day for row in invoices))}
    years = sorted(used_years | {context.today.year})
    chosen = {str(year): year for year in years}.get(request.query_params.get("year", ""))
    # December's invoice is dated in January, a year that has no energy yet.
    year = chosen or (max(months).year if months else max(used_years, default=context.today.year))
    months = {month: totals for month, totals in sorted(months.items()) if month.year == year}
    span = date(year, 1, 1), date(year, 12, 31)
    describe = partial(_describe_fields, currency=office.settings.currency)
    return render(
        request,
        "office/members/details.html",
        person=person,
        standing=standing,
        silent=find_silent_meters(office, [person]),
        labels=LABELS,
        details=describe(format_details(member, standing.site)),
        points=[(holding, describe(format_point(member, holding))) for holding in member.points],
        has_eda=bool(office.settings.eda.participant_id),
        eda_states=read_point_states(office, [person]),
        can_end=any(h.last_day == LAST_DATE and h.state != "refused" for h in member.points),
        year=year,
        years=years,
        months=months,
        total=add_totals(months.values()),
        summary=snapshot.money.summarize(member_id, *span),
        saving=sum_office_saving(snapshot, member_id, *span, history.list_days(member_id, *span)),
        chart=_draw_months(context.translator, year, months) if months else None,
        statement=compute_account_statements(own_records, year).get(member_id),
        name_row=partial(name_row, kinds=_KINDS),
        invoices=[
            (row, STATES[row.state], _TONES.get(row.state, ""))
            for row in reversed(invoices)
            if row.day.year == year or row.period.startswith(str(year)) or row.open_cents
        ],
        application=find_approved(office.folder, member_id),
        changes=list_own_requests(office.folder, member_id),
        change_kinds=KIND_LABELS,
        preferences=read_preferences(office.folder, member_id),
        accounts=[account for account in accounts.list_all() if account.member == member_id],
        activated=accounts.list_activated(),
        can_mail=can_mail(context, member.party),
        limits=describe(summarize_limits(context, office, person)) if has_agents(office) else None,
    )


@route("/members/{member_id:str}/supplier", http_method=["GET", "POST"], sync_to_thread=True)
def edit_supplier_prices(request: WebRequest, member_id: FromPath[str]) -> Response[Any]:
    """Show or save the prices with which a member's savings are compared."""
    return handle_supplier_form(request, find_member(request, member_id)[1], f"{PATH}/{member_id}")


def _describe_fields(fields: Mapping[str, str], currency: str) -> dict[str, object]:
    return {key: describe_value(key, text, currency) for key, text in fields.items()}


def _draw_months(translator: Translator, year: int, months: Mapping[date, Totals]) -> Plot:
    """Draw consumption upwards and feed-in downwards, each split into community and grid."""
    total = add_totals(months.values())
    low = -max(totals.export_wh for totals in months.values()) / WH_PER_KWH
    high = max(totals.import_wh for totals in months.values()) / WH_PER_KWH
    description = translator.gettext(
        "Energy by month in {year}: {bought} bought from members and {sold} sold to them.",
        year=str(year),
        bought=Energy(total.bought_wh),
        sold=Energy(total.sold_wh),
    )
    names = [(n, translator.format_month(date(year, n, 1), short=True)) for n in range(1, 13)]
    plot = Plot(description, "kWh", (0.5, 12.5), choose_ticks(low, high), names, is_mirrored=True)
    for month, totals in months.items():
        parts = (
            (totals.bought_wh, "f-community"),
            (totals.grid_import_wh, "f-grid"),
            (-totals.sold_wh, "f-solar"),
            (-totals.grid_export_wh, "f-grid"),
        )
        stack = ((wh / WH_PER_KWH, style) for wh, style in parts)
        plot.add_stack(month.month, stack, translator.format_month(month), width=0.6)
    return plot
