"""The agent of a real microgrid: before each slot, it bids for the rest of the day."""

from collections.abc import Hashable, Iterator, Sequence
from datetime import datetime
from statistics import fmean
from typing import cast

from msgspec.structs import replace

from gridpact.core.model import Agreement, MicrogridBid, Phase, SlotBid, SlotState, Storage
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR, WH_PER_KWH
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.own_prices import own_price_day_key
from gridpact.ledger.rules.transactions import PlaceBid
from gridpact.markets.microgrid.agents.bids import (
    build_bid_transaction,
    compute_content_change_uwh,
    compute_spent_uwh,
    reserve_for_next_day,
)
from gridpact.markets.microgrid.agents.instructions import MicrogridInstructions
from gridpact.markets.microgrid.agents.limited_bids import (
    build_limited_bid,
    report_unregistered_battery,
)
from gridpact.markets.microgrid.agents.measured_content import project_content_uwh
from gridpact.markets.microgrid.agents.own_costs import apply_own_prices
from gridpact.markets.microgrid.bargaining import tariffs_of_window
from gridpact.markets.microgrid.rules import LONGEST_DAY_S, BargainRules
from gridpact.markets.microgrid.settings import NO_STORAGE
from gridpact.operations.agents.contract import AgentContext, MarketAgent, count_slots
from gridpact.operations.agents.dispatch import Action, Dispatch
from gridpact.operations.agents.instructions import convert_cents
from gridpact.operations.agents.standard_profile import ANNUAL_KWH, StandardProfile
from gridpact.operations.duty import Context, OverdueWork, Request, Step
from gridpact.operations.view import LedgerView

_Context = AgentContext[MicrogridInstructions]
_QUADRATIC_MAX = 2**20
"""Largest quadratic cost of a turbine that a bid can carry, in pico per Wh squared."""


def plan_bid(context: _Context) -> Iterator[Step]:
    """Bid for the next slot, once the clearing of the previous one has fixed the storage level."""
    view, market, member = context.view, context.market, context.member
    yield from report_unregistered_battery(context)
    start_s = next(iter(context.slots), None)
    if start_s is None or context.slots[start_s].phase != Phase.OPEN:
        return
    previous_s = start_s - market.slot_length_s
    previous = view.get(slot_key(market.market, previous_s), SlotState)
    if previous is not None and previous.phase < Phase.CLEARED and context.now_s < previous_s:
        return
    if view.value(position_key("bids", member, market.market, start_s)) is not None:
        return
    bid = _build_member_bid(context, start_s)
    if problem := _find_problem(context, bid):
        yield OverdueWork(f"bid: {problem}", context.now_s, member)
    else:
        bid = _price_bid(context, start_s, bid)
        kind, body, payload = build_bid_transaction(PlaceBid(market.market, start_s), bid)
        yield Request(kind, body, payload, "place a bid")


def _build_member_bid(context: _Context, start_s: int) -> MicrogridBid:
    length_s = context.market.slot_length_s
    periods = len(tariffs_of_window(context.view, context.market, start_s))
    starts = range(start_s, start_s + periods * length_s, length_s)
    site = context.instructions.build_site(length_s)
    storage = site.storage or NO_STORAGE
    if storage != NO_STORAGE:
        content_uwh = project_content_uwh(context, storage, start_s)
        if content_uwh is None:
            content_uwh = _track_content_uwh(context, storage, start_s)
        storage = replace(storage, content_start_uwh=content_uwh)
    bid = build_limited_bid(context, start_s, site, storage, _forecast_wh(context, starts))
    if storage == NO_STORAGE:
        return bid
    next_day = range(starts.stop, starts.stop + SECONDS_PER_DAY, length_s)
    spent_uwh = _sum_spent_uwh(context, start_s, periods)
    return reserve_for_next_day(bid, *_forecast_wh(context, next_day), spent_uwh)


def _sum_spent_uwh(context: _Context, start_s: int, periods: int) -> int:
    """Return the sum of `compute_spent_uwh` over the earlier slots of the same window."""
    view, market, member = context.view, context.market.market, context.member
    spent_uwh = 0
    for age in range(1, LONGEST_DAY_S // context.market.slot_length_s - periods + 1):
        at_s = start_s - age * context.market.slot_length_s
        stored = view.get(position_key("bids", member, market, at_s), SlotBid)
        agreed = view.get(position_key("agreements", member, market, at_s), Agreement)
        if stored and agreed and len(stored.bid.load_wh) == periods + age:
            spent_uwh += compute_spent_uwh(stored.bid, agreed)
    return spent_uwh


def _price_bid(context: _Context, start_s: int, bid: MicrogridBid) -> MicrogridBid:
    """Return the bid with the costs of the member's own supplier."""
    view, market = context.view, context.market
    day = context.slots[start_s].tariff.billing_day
    if view.value(own_price_day_key(context.member, market.market, day)) is None:
        return bid  # This saves reading the whole window again before every slot.
    tariffs = tariffs_of_window(view, market, start_s)
    own = [context.get_own_tariff(start_s + n * market.slot_length_s) for n in range(len(tariffs))]
    price_max = cast("BargainRules", market.rules).price_max_micro_per_kwh
    return apply_own_prices(bid, tariffs, own, price_max)


def _find_problem(context: _Context, bid: MicrogridBid) -> str:
    """Return why a bid's prices or cost curve exceed the market's limits; empty if they do not."""
    generator, green = context.instructions.generator, context.instructions.green
    price_max = cast("BargainRules", context.market.rules).price_max_micro_per_kwh
    prices = [step.premium for step in green]
    prices += [generator.full_load_cost or generator.cost] if generator else []
    if convert_cents(highest := max(prices, default=0)) > price_max:
        allowed = price_max / convert_cents(1)
        return f"a premium or cost is {highest:g} cents; lower it to this market's {allowed:g}"
    if bid.turbine.quadratic_pico_per_wh2 > _QUADRATIC_MAX:
        return "the generator's cost rises too steeply for its power; lower full_load_cost"
    return ""


def _forecast_wh(context: _Context, starts: range) -> tuple[list[int], list[int]]:
    """Return the load and the renewable generation of each slot."""
    given = context.instructions
    if not (given.battery or given.generator or given.load_kw or given.generation_kw):
        forecast = context.forecast(starts)
        return [slot.import_wh for slot in forecast], [slot.export_wh for slot in forecast]
    # The connection's readings include what the battery and the generator did, and mix load with
    # generation, so they cannot be combined with either.
    annual_kwh = ANNUAL_KWH if given.annual_kwh is None else given.annual_kwh
    load = StandardProfile(context.zone, annual_kwh, 0)
    solar = StandardProfile(context.zone, 0, given.plant_kw or 0)

    def estimate_wh(values_kw: Sequence[float] | None, standard: StandardProfile) -> list[int]:
        if values_kw is None:
            return [round(sum(standard.estimate_wh(at_s, starts.step))) for at_s in starts]
        times = (datetime.fromtimestamp(at_s, context.zone) for at_s in starts)
        return [_sum_profile_wh(values_kw, time, starts.step) for time in times]

    return estimate_wh(given.load_kw, load), estimate_wh(given.generation_kw, solar)


def _sum_profile_wh(values_kw: Sequence[float], start: datetime, length_s: int) -> int:
    """Return the energy of a daily power profile in the slot with this local start."""
    first_s = start.hour * SECONDS_PER_HOUR + start.minute * 60
    minutes_s = range(first_s, first_s + length_s, 60)
    mean_kw = fmean(
        values_kw[at_s % SECONDS_PER_DAY * len(values_kw) // SECONDS_PER_DAY] for at_s in minutes_s
    )
    return round(mean_kw * WH_PER_KWH * length_s / SECONDS_PER_HOUR)


def _track_content_uwh(context: _Context, storage: Storage, start_s: int) -> int:
    """Return the storage content that follows from the member's latest bid of the last 24 hours.

    This assumes that the storage followed the agreed schedule.
    """
    view, market, member = context.view, context.market.market, context.member
    length_s = context.market.slot_length_s
    for at_s in range(start_s - length_s, start_s - SECONDS_PER_DAY, -length_s):
        stored = view.get(position_key("bids", member, market, at_s), SlotBid)
        if stored is None:
            continue
        earlier = stored.bid.storage
        if earlier == NO_STORAGE:
            break
        content_uwh = earlier.content_start_uwh
        if agreed := view.get(position_key("agreements", member, market, at_s), Agreement):
            content_uwh += compute_content_change_uwh(
                earlier, agreed.charge_wh, agreed.discharge_wh
            )
        # The member may have changed the battery's limits since.
        return min(max(content_uwh, storage.content_min_uwh), storage.content_max_uwh)
    return storage.content_start_uwh


def _watch_clearings(context: Context) -> Hashable:
    return count_slots(context, Phase.CLEARED)


def list_schedule(view: LedgerView, market: Market, member: str) -> Iterator[Dispatch]:
    """Yield the member's agreed trades and dispatch in the slots that are not yet final."""
    for key, agreed in view.scan(f"agreements/{member}/{market.market}/", Agreement).items():
        start_s = int(key.rpartition("/")[2])
        energies_wh: dict[Action, int] = {
            "buy": sum(flow.energy_wh for flow in agreed.purchases),
            "sell": sum(flow.energy_wh for flow in agreed.sales),
            "charge": agreed.charge_wh,
            "discharge": agreed.discharge_wh,
            "run generator": agreed.turbine_wh,
        }
        for action, energy_wh in energies_wh.items():
            if energy_wh:
                yield Dispatch(start_s, start_s + market.slot_length_s, action, energy_wh)


AGENT = MarketAgent(
    MicrogridInstructions, plan_bid, polls=True, watch=_watch_clearings, schedule=list_schedule
)
