"""The page of a member's next hours: expected prices, the market's schedule and grid limits."""

from typing import Any

from litestar import Response, get, post

from gridpact.apps.web.data.battery_plan import find_battery_plan
from gridpact.apps.web.data.forecast import forecast_prices
from gridpact.apps.web.data.outlook import build_outlook
from gridpact.apps.web.data.spare_power import forecast_spare_power
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, find_person, list_sides
from gridpact.apps.web.member.automation_form import build_automation_form, save_automation
from gridpact.apps.web.member.best_time import PriceCurve, find_best_time
from gridpact.apps.web.member.grid_limits import list_coming_limits
from gridpact.apps.web.member.mode_plan import summarize_modes
from gridpact.apps.web.member.schedule_charts import (
    COLOURS,
    LABELS,
    summarize_battery,
    summarize_devices,
)
from gridpact.apps.web.member.spare_chart import summarize_spare_power
from gridpact.apps.web.member.time_axis import TimeAxis
from gridpact.community.members.battery_reports import find_current_report
from gridpact.community.views.trading.batteries import has_scheduled_battery
from gridpact.core.model import Side
from gridpact.markets.microgrid.agents.battery_plan import read_battery_plan
from gridpact.operations.agents.battery_planner import DAYS_MIN
from gridpact.operations.agents.contract import find_instructions, has_schedule, list_schedule


def offers_schedule(context: RequestContext) -> bool:
    """Return whether the market schedules its members' batteries, loads or generators."""
    node = context.folder.node if context.folder.has_market else None
    return node is not None and has_schedule(node.genesis.markets[0].mechanism)


@get("/me/schedule", guards=MEMBERS_ONLY, sync_to_thread=True)
def show_schedule(request: WebRequest) -> Response[str]:
    """Show the best times, and the values that the member's home automation gets."""
    return _render_page(request, None)


@post("/me/schedule", guards=MEMBERS_ONLY, sync_to_thread=True)
def choose_automation(request: WebRequest) -> Response[Any]:
    """Save whether the member wants spare power, and its battery in a sharing community."""
    form = get_form(request)
    if summary := save_automation(request, form):
        return redirect(request, "/me/schedule#top", summary)
    return _render_page(request, form)


def _render_page(request: WebRequest, rejected: Form | None) -> Response[str]:
    context = get_context(request)
    folder, member, person = context.folder, context.member, find_person(context)
    axis = TimeAxis(context.now, context.translator)
    has_battery, plan, devices, modes = False, None, None, None
    instructions = None
    report = find_current_report(folder.path, member, axis.now_s)
    if offers_schedule(context):
        with folder.read_ledger() as view:
            has_battery = has_scheduled_battery(folder.path, view, member)
            plan = read_battery_plan(view, member, axis.now_s, report) if has_battery else None
            devices = summarize_devices(list_schedule(view, member, axis.now_s), axis)
    elif report is not None:
        with folder.read_ledger() as view:
            instructions = find_instructions(view, member)
        mode_plan = find_battery_plan(folder, member, context.now)
        modes = summarize_modes(mode_plan, report, axis) if mode_plan else None
    hours = forecast_prices(folder, context.now, member)
    best_time = find_best_time(context)
    has_plant = best_time is not None and best_time.curve.has_plant
    curves = [
        PriceCurve(
            axis,
            hours,
            side == Side.OFFER,
            has_plant,
            is_forecast=best_time is not None,
            lacks_vat=folder.lacks_office,
        )
        for side in list_sides(person)
    ]
    outlook = build_outlook(folder, member, context.now, context.site.currency)
    spare = forecast_spare_power(folder, member, context.now, outlook.limits)
    form, battery_fields = build_automation_form(context) if person else (None, [])
    return render(
        request,
        "member/schedule.html",
        status=422 if rejected else 200,
        form=rejected or form,
        battery_fields=battery_fields,
        spare=spare,
        spare_summary=summarize_spare_power(spare.slots, axis) if spare else None,
        axis=axis,
        hours=hours,
        curves=curves if hours else [],
        best_time=best_time,
        outlook=outlook,
        limits=None if outlook.limits is None else list_coming_limits(context),
        has_battery=has_battery,
        plan=plan,
        battery=summarize_battery(plan, axis) if plan else None,
        devices=devices,
        modes=modes,
        is_paused=instructions is not None and not instructions.trade,
        days_min=DAYS_MIN,
        labels=LABELS,
        colours=COLOURS,
    )
