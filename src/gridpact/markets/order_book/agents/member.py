"""The agent of a real member in an order-book market: one order per slot, at its price limit."""

from __future__ import annotations

from collections.abc import Iterator

from gridpact.core.model import Order, Phase, Side, SlotOrders
from gridpact.core.units import MS_PER_S
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import CancelOrder, Kind, OrderPayload, PlaceOrder
from gridpact.operations.agents.contract import AgentContext, MarketAgent
from gridpact.operations.agents.instructions import HomeInstructions
from gridpact.operations.agents.limits import cap_wh
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.duty import Request


def plan_orders(context: AgentContext[HomeInstructions]) -> Iterator[Request]:
    """Order the forecast net energy of each open slot that has no order at the current limit."""
    market = context.market.market
    limits = StandingLimits.from_instructions(context.instructions)
    payer = book_rules(context.market).fee_payer
    unordered = []
    for start_s, orders in _list_open_orders(context):
        tariff = context.slots[start_s].tariff
        # Orders that were in flight when the limits changed reach the ledger after the change.
        outdated = [
            order
            for order in orders
            if context.owns_orders
            and (
                order.price_micro_per_kwh != limits.choose_price(order.side, tariff, payer)
                or order.energy_wh > cap_wh(context, start_s, order.side, order.energy_wh)
            )
        ]
        yield from (_cancel(market, start_s, order) for order in outdated)
        if len(outdated) == len(orders):
            unordered.append(start_s)
    for start_s, net_wh in context.forecast_net_wh(unordered).items():
        side = Side.OFFER if net_wh > 0 else Side.BID
        price = limits.choose_price(side, context.slots[start_s].tariff, payer)
        energy_wh = cap_wh(context, start_s, side, abs(net_wh))
        if energy_wh and price is not None:
            order = OrderPayload(side, price, energy_wh, price, context.now_s * MS_PER_S)
            yield Request(Kind.ORDER, PlaceOrder(market, start_s), order, "place an order")


def cancel_orders(context: AgentContext[HomeInstructions]) -> Iterator[Request]:
    """Cancel the agent's open orders, such as those that were in flight when it was paused."""
    if context.owns_orders:
        for start_s, orders in _list_open_orders(context):
            yield from (_cancel(context.market.market, start_s, order) for order in orders)


def _list_open_orders(context: AgentContext[HomeInstructions]) -> Iterator[tuple[int, list[Order]]]:
    """Yield the start of each open slot with the member's orders in it."""
    for start_s, slot in context.slots.items():
        if slot.phase is Phase.OPEN:
            key = position_key("orders", context.member, context.market.market, start_s)
            stored = context.view.get(key, SlotOrders)
            yield start_s, stored.orders if stored else []


def _cancel(market: str, start_s: int, order: Order) -> Request:
    return Request(Kind.CANCEL, CancelOrder(market, start_s, order.nonce), what="cancel an order")


AGENT = MarketAgent(HomeInstructions, plan_orders, pause=cancel_orders)
