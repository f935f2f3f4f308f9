"""The page on which imported readings replace those of a member's device."""

from litestar import Response, get, post
from litestar.params import FromQuery
from litestar.response import Redirect

from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.readings.tasks import PATH
from gridpact.community.actions.readings.device_replacement import ReplaceDeviceReadings
from gridpact.community.views.readings.devices.replacement import QUESTION


@get("/readings/devices", sync_to_thread=True)
def preview_replacement(request: WebRequest, question: FromQuery[str] = QUESTION) -> Response[str]:
    """Show both figures for the days of a question, and the corrections of invoiced ones."""
    context = get_context(request)
    planned = ReplaceDeviceReadings(question).plan(context.community.read().office, context.today)
    return render(request, "office/readings/replacement.html", question=question, planned=planned)


@post("/readings/devices", sync_to_thread=True)
def replace_readings(request: WebRequest) -> Redirect:
    """Bill the imported readings in place of the device's."""
    values = get_form(request).values
    action = ReplaceDeviceReadings(values.get("question", ""))
    return start(request, action, PATH, values.get("seen") or "none")
