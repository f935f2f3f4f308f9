"""Collect a member's schedule, grid limits, spare power and expected prices."""

from collections.abc import Iterator
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, cast

from gridpact.apps.client.outlook import (
    GridLimit,
    HourPrices,
    ModeName,
    Outlook,
    PlanEntry,
    ScheduleEntry,
    StateOfCharge,
)
from gridpact.apps.web.data.battery_plan import find_battery_plan
from gridpact.apps.web.data.forecast import forecast_prices
from gridpact.apps.web.data.spare_power import forecast_spare_power
from gridpact.community.members.battery_plans import find_planned_battery
from gridpact.community.members.battery_reports import find_current_report
from gridpact.core.model import Side
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR, W_PER_KW, WH_PER_KWH
from gridpact.ledger.rules.grid_limits import has_grid_limits, list_limits
from gridpact.operations.agents.contract import has_schedule, list_schedule

if TYPE_CHECKING:
    from gridpact.apps.web.data.folder import MarketFolder
    from gridpact.operations.agents.battery_planner import ModePlan
    from gridpact.operations.view import LedgerView


def build_outlook(folder: MarketFolder, member: str, now: datetime, currency: str) -> Outlook:
    """Return a member's outlook at a market time, which is given in the members' time zone."""
    now_s, localize = int(now.timestamp()), partial(datetime.fromtimestamp, tz=now.tzinfo)
    schedule = limits = modes = None
    if folder.node is not None and folder.has_market:
        with folder.read_ledger() as view:
            market = view.genesis.markets[0]
            if has_schedule(market.mechanism):
                schedule = list(_list_entries(view, member, now))
            if has_grid_limits(view, market.market):
                limits = [
                    GridLimit(
                        localize(limit.start_s),
                        localize(limit.end_s),
                        "export" if limit.side == Side.OFFER else "import",
                        limit.limit_w / W_PER_KW,
                    )
                    for limit in list_limits(view, market.market, member, now_s)
                ]
    with folder.read_ledger() as view:
        battery = find_planned_battery(folder.path, view, member)
    if battery is not None:
        plan = find_battery_plan(folder, member, now)
        modes = list(_list_modes(plan, now)) if plan else []
    spare = forecast_spare_power(folder, member, now, limits)
    prices = [
        HourPrices(
            localize(hour.start_s),
            localize(hour.end_s),
            _convert_price(hour.price_micro_per_kwh),
            None
            if hour.neighbours_micro_per_kwh is None
            else _convert_price(hour.neighbours_micro_per_kwh),
            _convert_price(hour.export_micro_per_kwh),
        )
        for hour in forecast_prices(folder, now, member)
    ]
    report = find_current_report(folder.path, member, now_s)
    charge = StateOfCharge(localize(report.at_s), report.charge_permille / 10) if report else None
    slots = spare.slots if spare else None
    return Outlook(
        now, currency, schedule, limits, prices, charge, modes, slots, folder.lacks_office
    )


def _list_entries(view: LedgerView, member: str, now: datetime) -> Iterator[ScheduleEntry]:
    for entry in list_schedule(view, member, int(now.timestamp())):
        yield ScheduleEntry(
            datetime.fromtimestamp(entry.start_s, now.tzinfo),
            datetime.fromtimestamp(entry.end_s, now.tzinfo),
            entry.action,
            entry.energy_wh / WH_PER_KWH,
            entry.energy_wh * SECONDS_PER_HOUR // (entry.end_s - entry.start_s) / W_PER_KW,
        )


def _list_modes(plan: ModePlan, now: datetime) -> Iterator[PlanEntry]:
    length_s = plan.slot_length_s
    for start_s, slot in list(plan.slots.items())[: SECONDS_PER_DAY // length_s]:
        yield PlanEntry(
            datetime.fromtimestamp(start_s, now.tzinfo),
            datetime.fromtimestamp(start_s + length_s, now.tzinfo),
            cast("ModeName", slot.mode.name.lower()),
            slot.battery_wh * SECONDS_PER_HOUR // length_s / W_PER_KW,
            slot.net_wh * SECONDS_PER_HOUR // length_s / W_PER_KW,
            round(100 * slot.expected_stored_wh / plan.capacity_wh, 1),
        )


def _convert_price(micro_per_kwh: int) -> float:
    return round(micro_per_kwh / 1e6, 4)
