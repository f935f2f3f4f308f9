"""The energy of each of a member's meters, and the form that names them."""

from datetime import date
from typing import Any

from litestar import Response, get, post
from litestar.params import FromQuery

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, require_person
from gridpact.apps.web.member.periods import Length, Period
from gridpact.community.actions.members.meter_names import NAME_LENGTH_MAX, NameMeters
from gridpact.community.views.energy.types import MeteredEnergy, Totals
from gridpact.community.views.members.meters import Meter, list_meters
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
    rows, unassigned = _assign(meters, by_meter, totals)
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


def _assign(
    meters: list[Meter], by_meter: dict[str, MeteredEnergy], totals: Totals
) -> tuple[list[tuple[Meter, MeteredEnergy]], MeteredEnergy]:
    """Return each meter's energy, and the rest, which a market has settled only as a sum.

    If only one meter measures a direction, that direction's rest is this meter's.
    """
    energies = {meter.id: list(by_meter.get(meter.ledger_id, MeteredEnergy())) for meter in meters}
    rest = []
    for direction, total_wh in enumerate((totals.import_wh, totals.export_wh)):
        rest_wh = max(0, total_wh - sum(energy[direction] for energy in energies.values()))
        measuring = [meter for meter in meters if (meter.takes, meter.gives)[direction]]
        if len(measuring) == 1:
            energies[measuring[0].id][direction] += rest_wh
        rest.append(0 if len(measuring) == 1 else rest_wh)
    return [(meter, MeteredEnergy(*energies[meter.id])) for meter in meters], MeteredEnergy(*rest)
