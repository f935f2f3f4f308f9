"""The plan of a real member's battery, in a market that leaves the battery to its owner.

It runs on the server, which has the reports and serves the plan to the home. An agent on a meter
computer, which has no numpy, gets the result with its state.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import NamedTuple

import numpy as np

from gridpact.core.model import FeePayer, Side, SlotState, SlotTariff
from gridpact.core.text.times import zone_of
from gridpact.core.units import PERMILLE, QUANTITY_MAX, SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.ledger.rules.keys import slot_key, tariff_key
from gridpact.ledger.rules.order_limits import cap_total_wh
from gridpact.ledger.rules.own_prices import get_own_tariff
from gridpact.ledger.rules.terms import MarketTerms, get_terms
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.battery import BatteryReport, BatterySize
from gridpact.operations.agents.battery_history import PastSlot
from gridpact.operations.agents.cautious_schedule import (
    Cases,
    ScheduledSlot,
    Situation,
    SlotTerms,
    schedule_cautiously,
)
from gridpact.operations.agents.contract import MemberView
from gridpact.operations.agents.instructions import HomeInstructions
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.agents.slot_costs import SlotMarket
from gridpact.operations.agents.storage import storage_of
from gridpact.operations.duty import Context

DAYS_MIN, DAYS_MAX = 5, 14
"""Numbers of past days that a plan needs, and that it uses."""
HORIZON_S = 36 * SECONDS_PER_HOUR
"""By default a day opens for orders 12 hours ahead, so a plan then reaches its end."""


class ModePlan(NamedTuple):
    """A battery's modes from the current slot on."""

    capacity_wh: int
    slot_length_s: int
    slots: dict[int, ScheduledSlot]
    """The slots by ascending start."""


def plan_battery(
    context: Context,
    terms: MarketTerms,
    instructions: HomeInstructions,
    days: Sequence[Sequence[PastSlot]],
    *,
    report: BatteryReport,
    vat_permille: int,
) -> ModePlan | None:
    """Plan from a report; return None without a battery or enough past days.

    Args:
        days: past days as the member may see them, in chronological order.
        vat_permille: the tax that the member pays on purchases, and does not earn on sales.
    """
    context = context._replace(view=MemberView(context.view, context.party))
    given, zone = instructions.battery, zone_of(terms.time_zone)
    if given is None or len(days) < DAYS_MIN:
        return None
    payer = getattr(context.market.rules, "fee_payer", FeePayer.BUYER)
    length_s = context.market.slot_length_s
    first_s = context.now_s - (context.now_s - terms.start_s) % length_s
    starts = range(first_s, first_s + HORIZON_S, length_s)
    tariffs = list(_list_tariffs(context, terms, starts))
    own_tariffs = [
        get_own_tariff(context.view, context.market.market, context.party, at_s, tariff)
        for at_s, tariff in zip(starts, tariffs, strict=True)
    ]
    past = align_days(days, [datetime.fromtimestamp(at_s, zone) for at_s in starts], length_s)
    surplus_wh, demand_wh, supply_wh, price_permille = np.array(list(past)).T
    lowest, highest = np.array([price_limits(payer, tariff) for tariff in tariffs]).T
    own_lowest, own_highest = np.array([price_limits(payer, own) for own in own_tariffs]).T
    local = lowest + np.maximum(0, highest - lowest) * price_permille // PERMILLE
    # A member stays out where the local price is worse than its own supplier's.
    sale_margin = np.maximum(0, local - own_lowest)
    purchase_margin = np.maximum(0, own_highest - local) * (PERMILLE + vat_permille) // PERMILLE
    prices = (local.sum(axis=0) // len(days)).tolist()
    slots = [
        SlotTerms(
            _add_vat(tariff, vat_permille), *_limit_exchange_wh(context, instructions, at_s, price)
        )
        for at_s, tariff, price in zip(starts, own_tariffs, prices, strict=True)
    ]
    cases = Cases(surplus_wh, demand_wh, supply_wh, purchase_margin, sale_margin)
    return plan_modes(given, report, starts, slots, cases)


def plan_modes(
    size: BatterySize, report: BatteryReport, starts: range, slots: list[SlotTerms], cases: Cases
) -> ModePlan:
    """Choose a battery's modes in the given slots, starting from a reported state of charge."""
    battery = size.build_battery()
    storage = storage_of(battery, starts.step)
    stored_uwh = max(storage.min_uwh, storage.max_uwh * report.charge_permille // PERMILLE)
    schedule = schedule_cautiously(Situation(storage, stored_uwh, slots, cases))
    return ModePlan(battery.capacity_wh, starts.step, dict(zip(starts, schedule, strict=True)))


def align_days(
    days: Sequence[Sequence[PastSlot]], times: Sequence[datetime], length_s: int
) -> Iterator[list[PastSlot]]:
    """Yield each local time's slot in every case. At midnight, a case goes on with the next day."""
    for time in times:
        ahead = (time.date() - times[0].date()).days
        index = (time.hour * 60 + time.minute) * 60 // length_s
        yield [days[(case + ahead) % len(days)][index] for case in range(len(days))]


def _list_tariffs(context: Context, terms: MarketTerms, starts: range) -> Iterator[SlotTariff]:
    """Yield each slot's tariff; until it is published, that of its window or an earlier day."""
    view, market = context.view, context.market.market

    def read(at_s: int) -> SlotTariff | None:
        slot = view.get(slot_key(market, at_s), SlotState)
        return slot.tariff if slot else view.get(tariff_key(market, at_s), SlotTariff)

    for start_s in starts:
        coming = get_terms(view, market, start_s) or terms
        # Windows differ by weekday and month, so an earlier day would mislead.
        ages = range(1 if terms.time_of_day or coming.time_of_day else 3)
        known = (read(start_s - age * SECONDS_PER_DAY) for age in ages)
        yield next(filter(None, known), None) or coming.build_slot_tariff(coming.first_day, start_s)


def _add_vat(tariff: SlotTariff, vat_permille: int) -> SlotMarket:
    buy = tariff.retail_micro_per_kwh * (PERMILLE + vat_permille) // PERMILLE
    return SlotMarket(buy, min(buy, tariff.feed_in_micro_per_kwh), None)


def _limit_exchange_wh(
    context: Context, instructions: HomeInstructions, start_s: int, price_micro_per_kwh: int
) -> tuple[int, int]:
    """Return the import and export that the battery may cause at the expected local price."""
    view, market, member, *_ = context
    limits, battery = StandingLimits.from_instructions(instructions), instructions.battery
    buy_below, sell_above = limits.buy_below_micro_per_kwh, limits.sell_above_micro_per_kwh
    may_charge = battery is not None and battery.allow_grid_charging
    may_buy = may_charge and buy_below is not None and price_micro_per_kwh <= buy_below
    may_sell = sell_above is not None and price_micro_per_kwh >= sell_above
    return (
        cap_total_wh(view, market, member, start_s, Side.BID, QUANTITY_MAX) if may_buy else 0,
        cap_total_wh(view, market, member, start_s, Side.OFFER, QUANTITY_MAX) if may_sell else 0,
    )
