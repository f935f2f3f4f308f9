"""The current plan of each battery that plans for the market, for agents and the web server."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.community.members.battery_reports import find_current_report, list_battery_reports
from gridpact.community.members.preferences import read_preferences
from gridpact.community.office import SETTINGS
from gridpact.community.settings.reader import read_settings
from gridpact.core.errors import InputError
from gridpact.core.text.times import zone_of
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import schedule_key
from gridpact.markets.sharing.rules import SharingRules, has_supply_contracts
from gridpact.operations.agents.battery import HomeBattery
from gridpact.operations.agents.contract import find_instructions
from gridpact.operations.agents.instructions import HomeInstructions
from gridpact.operations.duty import Context
from gridpact.operations.view import LedgerView

if TYPE_CHECKING:
    from gridpact.operations.agents.battery_planner import ModePlan

_LATEST: dict[tuple[Path, str], tuple[object, ModePlan | None]] = {}
"""Each member's last plan with its inputs, because a home asks for it every minute."""


def shares_at_common_prices(view: LedgerView) -> bool:
    """Return whether a community shares by a key, and has neither orders nor contracts."""
    market = view.genesis.markets[0]
    return isinstance(market.rules, SharingRules) and not has_supply_contracts(market)


def find_planned_battery(folder: Path, view: LedgerView, member: str) -> HomeBattery | None:
    """Return a member's battery, if the member has chosen that it plans."""
    if shares_at_common_prices(view):
        return read_preferences(folder, member).automation.battery
    given = find_instructions(view, member)
    return given.battery if isinstance(given, HomeInstructions) else None


def find_mode_plan(folder: Path, view: LedgerView, member: str, now_s: int) -> ModePlan | None:
    """Return a battery's current plan, or None if the battery is to follow the meter."""
    market, given = view.genesis.markets[0], find_instructions(view, member)
    if not (isinstance(given, HomeInstructions) and given.battery and given.trade):
        return None
    terms = get_terms(view, market.market, now_s)
    report = find_current_report(folder, member, now_s)
    if terms is None or report is None:
        return None
    # This loads numpy, without which the office's commands start faster.
    from gridpact.operations.agents.battery_planner import plan_battery

    slots = [(at_s - terms.start_s) // market.slot_length_s for at_s in (now_s, report.at_s)]
    # The market's schedule changes when tariffs are published and readings are settled.
    inputs = slots, given, view.value(schedule_key(market.market))
    planned_inputs, plan = _LATEST.get((folder, member), (None, None))
    if inputs != planned_inputs:
        reports = list_battery_reports(folder, member)
        if slots[0] != slots[1]:
            reports.append(report)  # Until this slot has a report, the latest one is the nearest.
        try:
            vat = _read_vat_permille(
                folder, datetime.fromtimestamp(now_s, zone_of(terms.time_zone))
            )
        except InputError:
            return None  # The office sees faults in its settings; they must not stop the orders.
        plan = plan_battery(Context(view, market, member, now_s), terms, given, reports, vat)
        _LATEST[folder, member] = inputs, plan
    return plan


def forecast_planned_wh(folder: Path, context: Context) -> dict[int, int]:
    """Return a member's expected export minus import by slot; empty without a current plan."""
    plan = find_mode_plan(folder, context.view, context.party, context.now_s)
    return {at_s: slot.expected_net_wh for at_s, slot in plan.slots.items()} if plan else {}


def _read_vat_permille(folder: Path, now: datetime) -> int:
    # A partner's server has no settings, so its plans use net prices, as its price forecast does.
    path = folder / SETTINGS
    return read_settings(path).get_vat_permille(now.date()) if path.exists() else 0
