"""The energy of each of a member's meters, and the form that names them."""

from __future__ import annotations

from datetime import date
from typing import Any

from litestar import Response, get, post
from litestar.params import FromQuery

from gridpact.apps.web.actions import perform
from gridpact.apps.web.forms import Form, get_form
from gridpact.apps.web.member.access import MEMBERS_ONLY, require_person
from gridpact.apps.web.member.periods import Length, Period
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.actions.meter_names import NAME_LENGTH_MAX, NameMeters
from gridpact.community.views.energy.types import MeteredEnergy
from gridpact.community.views.meters import list_meters
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

PATH = "/me/meters"


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_meters(
    request: WebRequest, period: FromQuery[Length] = "month", day: FromQuery[date | None] = None
) -> Response[str]:
    """Show each meter's energy in a period, by default in the month of the latest readings."""
    return _render_page(request, period, day, None)


@post(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def name_meters(request: WebRequest) -> Response[Any]:
    """Save the names of the member's meters."""
    context, form = get_context(request), get_form(request)
    person = require_person(context)
    fields = {meter.id: f"name-{meter.id}" for meter in list_meters(context.folder.path, person)}
    names = {point: form.read_text(field) for point, field in fields.items()}
    if form.is_valid:
        try:
            return redirect(request, PATH, perform(request, NameMeters(person.id, names)).summary)
        except InputError as error:
            form.add_problems(error, fields)
            if form.problems:  # They may name files on the server.
                form.problems = [Message("This cannot be saved now. Try again later.")]
    return _render_page(request, "month", None, form)


def _render_page(
    request: WebRequest, length: Length, day: date | None, rejected: Form | None
) -> Response[str]:
    context = get_context(request)
    person, history = require_person(context), context.folder.history
    meters, span = list_meters(context.folder.path, person), history.find_span(person.id)
    period = Period(length, day or (span[1] if span else context.today))
    totals = history.sum_member(person.id, period.first, period.last)
    by_meter = history.sum_meters(person.id, period.first, period.last)
    if len(meters) == 1:  # It also has the energy that a market has settled without daily readings.
        by_meter = {meters[0].id: MeteredEnergy(totals.import_wh, totals.export_wh)}
    rows = [(meter, by_meter.get(meter.id, MeteredEnergy())) for meter in meters]
    unassigned = MeteredEnergy(
        max(0, totals.import_wh - sum(energy.import_wh for _, energy in rows)),
        max(0, totals.export_wh - sum(energy.export_wh for _, energy in rows)),
    )
    earlier, later = period.find_neighbours(span) if span else (None, None)
    return render(
        request,
        "member/meters.html",
        status=422 if rejected else 404 if day and not totals.days else 200,
        period=period,
        earlier=earlier,
        later=later,
        totals=totals,
        rows=rows,
        unassigned=unassigned,
        form=rejected or Form({f"name-{meter.id}": meter.own_name for meter in meters}),
        name_length_max=NAME_LENGTH_MAX,
    )
