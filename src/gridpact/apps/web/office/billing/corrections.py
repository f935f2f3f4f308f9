"""The page that corrects an invoiced period's prices, fees or VAT, and adds manual rows."""

from __future__ import annotations

from typing import Any

from litestar import Response, get, post
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect

from gridpact.apps.web.actions import perform, start
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.office.table_page import select_page
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.actions.manual_rows import AddManualRow, WithdrawManualRow
from gridpact.community.actions.past_periods import CorrectPeriod
from gridpact.community.views.corrections import (
    list_differences,
    list_waiting_rows,
)
from gridpact.core.errors import InputError
from gridpact.core.text.translation import DayRange

PATH = "/office/corrections"


@get("/corrections", sync_to_thread=True)
def show_corrections(request: WebRequest) -> Response[str]:
    """Show a period's differences from the settings, the waiting rows and the form for one."""
    return _render_page(request, Form({"kind": "invoice", "has_vat": "on"}))


@get("/corrections/periods/{name:str}", sync_to_thread=True)
def preview_correction(
    request: WebRequest, name: FromPath[str], fact: FromQuery[str] = ""
) -> Response[str]:
    """Show the amount that a correction changes for each member."""
    context = get_context(request)
    office = context.community.read().office
    plan = CorrectPeriod(name, [fact]).plan(office, context.today)
    days = DayRange(*office.settings.days_of(name))
    return render(
        request, "office/billing/correction.html", plan=plan, name=name, days=days, fact=fact
    )


@post("/corrections/periods/{name:str}", sync_to_thread=True)
def correct_period(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Correct a period."""
    form = get_form(request)
    settings = get_context(request).community.read().office.settings
    settings.days_of(name)  # This rejects an invalid name.
    action = CorrectPeriod(name, [form.read_text("fact")])
    return start(request, action, f"{PATH}?period={name}", form.values.get("seen", ""))


@post("/corrections/rows", sync_to_thread=True)
def add_row(request: WebRequest) -> Response[Any]:
    """Add a manual row."""
    form = get_form(request)
    action = AddManualRow(
        form.read_text("member", required=True),
        int((form.read_decimal("amount", 2, required=True) or 0) * 100),
        form.read_text("text", required=True),
        form.read_text("row_period"),
        form.values.get("kind") == "self_billed",
        form.read_flag("has_vat"),
    )
    if form.is_valid:
        try:
            summary = perform(request, action).summary
            # The period stays chosen, since its ended days may need a row for each member.
            return redirect(
                request, f"{PATH}?period={action.period}" if action.period else PATH, summary
            )
        except InputError as error:
            fields = {name: name for name in ("member", "amount", "text")}
            form.add_problems(error, fields | {"period": "row_period"})
    return _render_page(request, form)


@post("/corrections/rows/{number:int}/withdraw", sync_to_thread=True)
def withdraw_row(request: WebRequest, number: FromPath[int]) -> Redirect:
    """Withdraw a manual row."""
    return redirect(request, PATH, perform(request, WithdrawManualRow(number)).summary)


def _render_page(request: WebRequest, form: Form) -> Response[str]:
    snapshot = get_context(request).community.read()
    office, settings = snapshot.office, snapshot.office.settings
    names = sorted(
        {*snapshot.closed_bills, *map(settings.period, office.open_days())}, key=settings.days_of
    )
    periods = [(name, DayRange(*settings.days_of(name))) for name in reversed(names)]
    closed = [(name, days) for name, days in periods if name in snapshot.closed_bills]
    period = request.query_params.get("period") or next((name for name, _ in closed or periods), "")
    members = sorted(
        (
            (person.id, f"{person.member.name} ({person.member.party.id})")
            for person in snapshot.members
        ),
        key=lambda option: option[1].casefold(),
    )
    differences = list_differences(office, period) if period else []
    return render(
        request,
        "office/billing/corrections.html",
        status=200 if form.is_valid else 422,
        form=form,
        choice=Form({"period": period}),
        periods=periods,
        closed=closed,
        members=members,
        differences=differences,
        page=select_page(request, list_waiting_rows(office), lambda row: f"{row.name} {row.text}"),
    )
