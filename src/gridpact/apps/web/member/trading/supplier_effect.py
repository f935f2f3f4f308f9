"""The effect of a member's own supplier's prices on its latest days."""

from collections.abc import Iterator
from datetime import date, timedelta
from typing import NamedTuple

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.apps.web.member.prices import read_slot_charges
from gridpact.community.office import MARKET
from gridpact.community.views.energy.types import Slot
from gridpact.core.model import Side, SlotState
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.own_prices import OwnPriceDay, own_price_day_key
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.view import LedgerView

DAYS_MAX = 7
"""Number of latest days that are read, which bounds the cost of the page."""
_WorseSlots = dict[tuple[int, Side], int]
"""The remainder's price by the start and side of the slots in which the supplier beat it."""


class SideEffect(NamedTuple):
    """A member's purchases or sales while its own prices were binding."""

    local_wh: int
    """Energy from or to neighbours."""
    worst_micro_per_kwh: int | None
    """The worst slot's price with all charges; None without such energy."""
    declined_wh: int
    """Energy from or to the supplier in slots in which neighbours were there, at a worse price."""
    declined_micro_per_kwh: int | None
    """The neighbours' mean price in these slots, with all charges; None without such energy."""


class Effect(NamedTuple):
    """The latest days with readings on which a member's own prices were binding."""

    days: list[date]
    sides: dict[Side, SideEffect]
    is_allocated: bool
    """Whether the grid operator has allocated any of the latest days, with own prices or not."""


class _Flow(NamedTuple):
    """One direction of a slot."""

    metered_wh: int
    local_wh: int
    local_nano: int
    traded_wh: int


def read_effect(context: RequestContext, since: date) -> Effect:
    """Return the effect on the signed-in member's latest days from a day on."""
    member = context.member
    span = context.folder.history.find_span(member)
    latest = [span[1] - timedelta(back) for back in reversed(range(DAYS_MAX))] if span else []
    with context.folder.read_ledger() as view:
        allocated = {day for day in latest if _is_allocated(view, member, day)}
        worse = {day: _find_worse_slots(view, member, day) for day in latest if day >= since}
    days = {day: slots for day, slots in worse.items() if slots is not None}
    for day in allocated & days.keys():
        days[day] = {}  # Nobody stays out of an allocation.
    sides = {side: _sum_side(context, days, side) for side in Side}
    return Effect(list(days), sides, bool(allocated))


def _is_allocated(view: LedgerView, member: str, day: date) -> bool:
    energy = view.get(energy_key(member, MARKET, str(day)), DayEnergy)
    return energy is not None and any(p.allocated_wh or p.sold_wh for p in energy.points)


def _find_worse_slots(view: LedgerView, member: str, day: date) -> _WorseSlots | None:
    """Return a day's worse slots; None unless it has settled slots and own prices."""
    own = view.get(own_price_day_key(member, MARKET, str(day)), OwnPriceDay)
    prices = view.get(day_prices_key(MARKET, str(day)), DayPrices)
    if own is None or prices is None:
        return None
    worse = {}
    for settled in prices.slots:
        slot = view.get(slot_key(MARKET, settled.start_s), SlotState)
        if slot is None or (price := settled.price_micro_per_kwh) is None:
            continue
        lowest, highest = price_limits(prices.payer, own.apply(slot.tariff, settled.start_s))
        if price > highest:
            worse[settled.start_s, Side.BID] = price
        if price < lowest:
            worse[settled.start_s, Side.OFFER] = price
    return worse


def _sum_side(context: RequestContext, days: dict[date, _WorseSlots], side: Side) -> SideEffect:
    worse = {key: price for slots in days.values() for key, price in slots.items()}
    net_prices = {}
    declined = {}
    local_wh = 0
    for start_s, flow, has_counterparty in _list_flows(context, list(days), side):
        local_wh += flow.local_wh
        if flow.local_wh:
            net_prices[start_s] = flow.local_nano // flow.local_wh
        # A correction can move the price, so a member that has a share has not stayed out.
        if has_counterparty and (start_s, side) in worse and flow.local_wh == flow.traded_wh:
            declined[start_s] = flow.metered_wh - flow.local_wh
    charges = read_slot_charges(context, {*net_prices, *declined}, side)
    prices = [charges[start_s].add(price) for start_s, price in net_prices.items()]
    worst = max(prices, default=None) if side == Side.BID else min(prices, default=None)
    declined_wh = sum(declined.values())
    declined_nano = sum(
        energy_wh * charges[start_s].add(worse[start_s, side])
        for start_s, energy_wh in declined.items()
    )
    mean = declined_nano // declined_wh if declined_wh else None
    return SideEffect(local_wh, worst, declined_wh, mean)


def _list_flows(
    context: RequestContext, days: list[date], side: Side
) -> Iterator[tuple[int, _Flow, bool]]:
    """Yield each slot's start and flow, and whether any neighbour had the opposite flow.

    Nothing else is taken from the neighbours' readings, and sharing reveals as much.
    """
    history = context.folder.history
    opposite = Side.OFFER if side == Side.BID else Side.BID
    for day, slots in history.read_days(context.member, days).items():
        sums = {slot.start_s: slot for slot in history.read_community_slots(day)}
        for slot in slots:
            all_wh = _get_flow(sums.get(slot.start_s, slot), opposite).metered_wh
            yield slot.start_s, _get_flow(slot, side), all_wh > _get_flow(slot, opposite).metered_wh


def _get_flow(slot: Slot, side: Side) -> _Flow:
    if side == Side.BID:
        return _Flow(slot.import_wh, slot.bought_wh, slot.paid_nano, slot.traded_bought_wh)
    return _Flow(slot.export_wh, slot.sold_wh, slot.earned_nano, slot.traded_sold_wh)
