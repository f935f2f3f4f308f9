"""The agent of a real member in the request market: it requests its demand and answers calls."""

from collections.abc import Hashable, Iterator
from typing import Annotated

from msgspec import Meta

from gridpact.core.model import Phase, Side
from gridpact.core.units import MS_PER_S
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.requests.agents.pricing import choose_offer_price
from gridpact.markets.requests.rules import request_rules
from gridpact.markets.requests.suggested_price import band_of
from gridpact.markets.requests.terms import (
    KEY_PREFIXES,
    RequestBody,
    RequestPayload,
    SupplyCall,
    call_key,
)
from gridpact.operations.agents.contract import AgentContext, MarketAgent, count_slots
from gridpact.operations.agents.instructions import HomeInstructions
from gridpact.operations.agents.limits import cap_wh
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.duty import Context, Request


class RequestInstructions(HomeInstructions, frozen=True, kw_only=True):
    """A member's standing instructions for the market `requests`."""

    markup_percent: Annotated[float, Meta(ge=-100, le=100)] = 0
    """Difference of your offers from the suggested price, in percent. Cheaper offers sell first."""


def plan_requests(context: AgentContext[RequestInstructions]) -> Iterator[Request]:
    """Request the forecast demand of each open slot, and offer the surplus where a call is open."""
    view, member, market = context.view, context.member, context.market.market
    unordered = list(context.slots)
    for prefix in KEY_PREFIXES.values():
        unordered = [
            start_s
            for start_s in unordered
            if view.value(position_key(prefix, member, market, start_s)) is None
        ]
    calls: dict[int, SupplyCall | None] = {}
    for start_s in unordered:
        if context.slots[start_s].phase is Phase.OPEN:
            calls[start_s] = None  # A call exists only between a gate and its clearing.
        elif call := view.get(call_key(market, start_s), SupplyCall):
            calls[start_s] = call
    limits = StandingLimits.from_instructions(context.instructions)
    payer, now_ms = request_rules(context.market).fee_payer, context.now_s * MS_PER_S
    for start_s, net_wh in context.forecast_net_wh(calls).items():
        call, tariff = calls[start_s], context.slots[start_s].tariff
        if not (net_wh < 0 if call is None else net_wh > 0):
            continue
        side = Side.OFFER if net_wh > 0 else Side.BID
        # A trade has the offer's price, which is between the limits of both sides.
        limit = limits.choose_price(side, tariff, payer, context.get_own_tariff(start_s))
        energy_wh = cap_wh(context, start_s, side, abs(net_wh))
        if limit is None or not energy_wh:
            continue
        body = RequestBody(market, start_s)
        if call is None:
            payload = RequestPayload(energy_wh, limit, now_ms)
            yield Request(Kind.REQUEST, body, payload, "request energy")
        else:
            factor, band = 1 + context.instructions.markup_percent / 100, band_of(tariff, payer)
            price = choose_offer_price(call.suggested_micro_per_kwh, factor, limit, band)
            payload = RequestPayload(energy_wh, price, now_ms)
            yield Request(Kind.SUPPLY_OFFER, body, payload, "answer a call for offers")


def watch_gates(context: Context) -> Hashable:
    """Return a value that changes whenever a gate closes, which may open a call for offers."""
    return count_slots(context, Phase.CLOSED)


AGENT = MarketAgent(RequestInstructions, plan_requests, polls=True, watch=watch_gates)
