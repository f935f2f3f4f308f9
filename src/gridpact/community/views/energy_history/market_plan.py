"""The current plan of each battery that plans for a market, for agents and the web server.

A plan shows the demand that it expects, so it uses only the public sums and the member's own slots.
"""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime, timedelta
from itertools import islice
from pathlib import Path

from gridpact.community.members.battery_reports import find_current_report, list_battery_reports
from gridpact.community.office import LEDGER, SETTINGS
from gridpact.community.settings.reader import read_settings
from gridpact.community.views.energy.public_days import read_public_day
from gridpact.community.views.energy.types import Slot
from gridpact.community.views.energy_history.battery_days import list_battery_days
from gridpact.community.views.energy_history.visible_days import VisibleDay
from gridpact.core.errors import InputError
from gridpact.core.model import FeePayer, SlotState
from gridpact.core.text.times import zone_of
from gridpact.core.units import PERMILLE, SECONDS_PER_DAY
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import schedule_key
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.battery import BatteryReport, BatterySize
from gridpact.operations.agents.battery_history import PastSlot
from gridpact.operations.agents.battery_planner import DAYS_MAX, ModePlan, plan_battery
from gridpact.operations.agents.contract import find_instructions
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.instructions import HomeInstructions
from gridpact.operations.duty import Context
from gridpact.operations.view import LedgerView, StoreView, read_ledger

_LATEST: dict[tuple[Path, str], tuple[object, ModePlan | None]] = {}
"""Each member's last plan with its inputs, because a home asks for it every minute."""


def find_mode_plan(folder: Path, view: LedgerView, member: str, now_s: int) -> ModePlan | None:
    """Return a battery's current plan, or None if the battery is to follow the meter."""
    market, given = view.genesis.markets[0], find_instructions(view, member)
    if not (isinstance(given, HomeInstructions) and given.battery and given.trade):
        return None
    terms = get_terms(view, market.market, now_s)
    report = find_current_report(folder, member, now_s)
    if terms is None or report is None:
        return None
    slots = [(at_s - terms.start_s) // market.slot_length_s for at_s in (now_s, report.at_s)]
    # The market's schedule changes when tariffs are published and readings are settled.
    inputs = slots, given, view.value(schedule_key(market.market))
    planned_inputs, plan = _LATEST.get((folder, member), (None, None))
    if inputs != planned_inputs:
        reports = list_battery_reports(folder, member)
        if slots[0] != slots[1]:
            reports.append(report)  # Until this slot has a report, the latest one is the nearest.
        now = datetime.fromtimestamp(now_s, zone_of(terms.time_zone))
        try:
            vat = _read_vat_permille(folder, now)
        except InputError:
            return None  # The office sees faults in its settings; they must not stop the orders.
        with read_ledger(folder / LEDGER) as stored:
            past = _list_past_days(stored, member, now, given.battery, reports)
            days = list(islice(past, DAYS_MAX))[::-1]
        plan = plan_battery(
            Context(view, market, member, now_s),
            terms,
            given,
            days,
            report=reports[-1],
            vat_permille=vat,
        )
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


def _list_past_days(
    view: StoreView,
    member: str,
    now: datetime,
    battery: BatterySize,
    reports: Sequence[BatteryReport],
) -> Iterator[list[PastSlot]]:
    """Yield the days of 24 hours that have readings and reports throughout, the latest first."""
    zone, length_s = now.tzinfo or UTC, view.genesis.markets[0].slot_length_s
    for day in (now.date() - timedelta(age) for age in range(1, HISTORY_DAYS)):
        if not reports or day < datetime.fromtimestamp(reports[0].at_s, zone).date():
            return
        public, own = read_public_day(view.store, str(day), zone, member)
        # A day that was shared before trading began may have another interval.
        if len(own) * length_s != SECONDS_PER_DAY:
            continue
        sums = {slot.start_s: slot for slot in public if slot.bought_wh}
        for slots in list_battery_days([VisibleDay(day, public, own)], battery, reports):
            prices = (_locate_price_permille(view, sums.get(slot.start_s, slot)) for slot in own)
            yield [s._replace(price_permille=p) for s, p in zip(slots, prices, strict=True)]


def _locate_price_permille(view: LedgerView, slot: Slot) -> int:
    """Return the position of a slot's price in its band; the middle if either is unknown."""
    market = view.genesis.markets[0]
    price = slot.price_micro_per_kwh if slot.bought_wh else slot.sale_price_micro_per_kwh
    state = view.get(slot_key(market.market, slot.start_s), SlotState)
    if price is None or state is None:
        return PERMILLE // 2
    lowest, highest = price_limits(getattr(market.rules, "fee_payer", FeePayer.BUYER), state.tariff)
    return PERMILLE * (price - lowest) // (highest - lowest) if lowest < highest else PERMILLE // 2
