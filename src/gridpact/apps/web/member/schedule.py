"""The page with a member's schedule, grid limits and expected prices."""

from __future__ import annotations

from litestar import Response, get

from gridpact.apps.web.data.outlook import build_outlook
from gridpact.apps.web.member.access import MEMBERS_ONLY, find_person
from gridpact.apps.web.rendering import render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.views.batteries import has_scheduled_battery
from gridpact.core.text.translation import Message
from gridpact.operations.agents.dispatch import Action

ACTIONS: dict[Action, Message] = {
    "buy": Message("Buy", context="schedule"),
    "sell": Message("Sell", context="schedule"),
    "charge": Message("Charge the battery"),
    "discharge": Message("Discharge the battery"),
    "run load": Message("Run the load"),
    "run generator": Message("Run the generator"),
}


@get("/me/schedule", guards=MEMBERS_ONLY, sync_to_thread=True)
def show_schedule(request: WebRequest) -> Response[str]:
    """Show the values that the member's home automation gets."""
    context = get_context(request)
    find_person(context)
    outlook = build_outlook(context.folder, context.member, context.now, context.site.currency)
    with context.folder.read_ledger() as view:
        has_battery = has_scheduled_battery(view, context.member)
    return render(
        request, "member/schedule.html", outlook=outlook, has_battery=has_battery, actions=ACTIONS
    )
