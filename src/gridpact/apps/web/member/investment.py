"""The page that estimates a member's savings from solar panels or a battery."""

from datetime import date
from decimal import Decimal
from urllib.parse import urlencode

from litestar import Response, get

from gridpact.apps.meter.investment import RANGES, Investment, estimate_member_earnings
from gridpact.apps.web.framework.forms import Form, build_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, require_person
from gridpact.community.views.energy_history.member_year import read_member_year
from gridpact.core.text.translation import Message

_FIELDS = ("plant-kw", "battery-kwh", "yield", "cost")


@get("/me/investment", guards=MEMBERS_ONLY, sync_to_thread=True)
def show_investment(request: WebRequest) -> Response[str]:
    """Show the form, and the estimate for the sizes in the address. Nothing is stored."""
    context = get_context(request)
    person, form = require_person(context), build_form(request.query_params.multi_items())
    is_sent = any(name in form.values for name in _FIELDS)
    values = _read_values(form) if is_sent else {}
    year = earnings = None
    if is_sent and form.is_valid:
        year = read_member_year(context.folder.history, context.community.read(), person.id)
    if year and year.hours:
        capacity_kwh = values.get("battery-kwh", 0)
        investment = Investment(
            battery_kwh=capacity_kwh,
            battery_kw=capacity_kwh / 2,
            plant_kw=values.get("plant-kw", 0),
            yield_kwh_per_kw=values.get("yield", Investment().yield_kwh_per_kw),
        )
        earnings = estimate_member_earnings(investment, year)
    response = render(
        request,
        "member/investment.html",
        status=200 if form.is_valid else 422,
        form=form,
        defaults=Investment(),
        year=year,
        earnings=earnings,
        cost=values.get("cost"),
        missing=[date(2001, month, 1) for month in earnings.missing_months] if earnings else [],
    )
    if year and year.pending_days:
        # Each request computes a part, and the cache keeps it. Without an address, a browser
        # may only scroll to the fragment again.
        query = urlencode({name: form.values.get(name, "") for name in _FIELDS})
        response.headers["Refresh"] = f"1; url=?{query}"
    return response


def _read_values(form: Form) -> dict[str, float]:
    """Return the numbers that were entered, and record the implausible ones in the form."""
    values = {}
    for name in _FIELDS:
        if (value := form.read_decimal(name, 2)) is None:
            continue
        low, high = (Decimal(str(bound)) for bound in RANGES[name])
        if not low <= value <= high:
            form.reject(name, Message("Enter a number from {low} to {high}.", low=low, high=high))
        values[name] = float(value)
    if form.is_valid and not (values.get("plant-kw") or values.get("battery-kwh")):
        form.reject("plant-kw", Message("Enter the size of the panels, of the battery, or both."))
    return values
