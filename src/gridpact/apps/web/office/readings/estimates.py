"""Filling of missing days with estimates, after a preview."""

from datetime import date, timedelta
from urllib.parse import urlencode

from litestar import Response, get, post
from litestar.response import Redirect

from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import PREVIEW_UPDATED, Form, build_form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.readings.tasks import PATH
from gridpact.apps.web.office.readings.upload import list_ranges, summarize_totals
from gridpact.community.actions.readings.imports.gap_filling import GapFilling
from gridpact.community.actions.readings.meter_files import FillGaps
from gridpact.community.actions.types import Plan
from gridpact.community.views.readings.completeness import assess_days
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message


@get("/readings/estimates", sync_to_thread=True)
def preview_estimates(request: WebRequest) -> Response[str]:
    """Show the estimates for a range of days, by default for a month's gaps."""
    context = get_context(request)
    snapshot, yesterday = context.community.read(), context.today - timedelta(1)
    form = build_form(request.query_params.multi_items())
    if "first" not in form.values:
        days = assess_days(snapshot.office, snapshot.members, date.min, yesterday, context.today)
        month = form.values.get("month", "")
        days = [item for item in days if str(item.day).startswith(month)]
        # The latest days usually lack all readings only because their file has not come yet.
        read = [item.day for item in days if len(item.missing) < item.meter_count]
        gaps = [item.day for item in days if item.missing]
        gaps = [day for day in gaps if read and day <= read[-1]] or gaps
        form.values |= {
            "first": str(min(gaps or [yesterday])),
            "last": str(max(gaps or [yesterday])),
        }
    days_range = _read_range(form, yesterday)
    planned = Plan(GapFilling({}, [], {}, [], []))
    if days_range:
        planned = FillGaps(*days_range).plan(snapshot.office, context.today)
    plan = planned.preview
    return render(
        request,
        "office/readings/estimates.html",
        status=200 if form.is_valid else 422,
        form=form,
        plan=plan,
        digest=planned.digest,
        findings=planned.findings,
        waiting=list_ranges(plan.waiting),
        **summarize_totals(request, snapshot, plan.totals, plan.settled),
    )


@post("/readings/estimates", sync_to_thread=True)
def store_estimates(request: WebRequest) -> Redirect:
    """Store the estimates, and settle the days that they complete."""
    context, form = get_context(request), get_form(request)
    if form.differs_from_preview("first", "last"):
        query = urlencode({name: form.values.get(name, "") for name in ("first", "last")})
        return redirect(request, f"{PATH}/estimates?{query}", PREVIEW_UPDATED)
    days_range = _read_range(form, context.today - timedelta(1))
    if days_range is None:
        raise InputError([Problem("", Message("Choose days that are over."))])
    back = f"{PATH}?month={days_range[1]:%Y-%m}"
    return start(request, FillGaps(*days_range), back, form.values.get("seen", ""))


def _read_range(form: Form, yesterday: date) -> tuple[date, date] | None:
    first, last = form.read_date("first", required=True), form.read_date("last", required=True)
    if first is None or last is None:
        return None
    if last > yesterday:
        form.reject("last", Message("Choose days that are over."))
    elif last < first:
        form.reject("last", Message("The last day must not be before the first."))
    return (first, last) if form.is_valid else None
