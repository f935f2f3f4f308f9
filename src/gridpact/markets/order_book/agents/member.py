"""The agent of a real member in an order-book market: one order per slot, at its price limit."""

from __future__ import annotations

from collections.abc import Iterator

from gridpact.core.model import Phase, Side, SlotOrders
from gridpact.core.units import MS_PER_S
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import Kind, OrderPayload, PlaceOrder
from gridpact.operations.agents.contract import AgentContext, MarketAgent
from gridpact.operations.agents.instructions import PriceLimits
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.duty import Request


def plan_orders(context: AgentContext[PriceLimits]) -> Iterator[Request]:
    """Order the forecast net energy of each open slot in which the member has no order."""
    member, market = context.member, context.market.market
    unordered = [
        start_s
        for start_s, slot in context.slots.items()
        if slot.phase is Phase.OPEN
        and context.view.get(position_key("orders", member, market, start_s), SlotOrders) is None
    ]
    limits = StandingLimits.from_instructions(context.instructions)
    payer = book_rules(context.market).fee_payer
    for slot in context.forecast(unordered):
        net_wh = slot.export_wh - slot.import_wh
        side = Side.OFFER if net_wh > 0 else Side.BID
        price = limits.choose_price(side, context.slots[slot.start_s].tariff, payer)
        if net_wh and price is not None:
            order = OrderPayload(side, price, abs(net_wh), price, context.now_s * MS_PER_S)
            yield Request(Kind.ORDER, PlaceOrder(market, slot.start_s), order, "place an order")


AGENT = MarketAgent(PriceLimits, plan_orders)
