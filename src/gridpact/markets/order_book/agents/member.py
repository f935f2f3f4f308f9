"""The agent of a real member in an order-book market: one order per slot, for its forecast."""

from collections.abc import Iterator
from functools import cache, partial
from typing import cast

from gridpact.core.model import Order, Phase, Side, SlotOrders
from gridpact.core.units import MS_PER_S
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.terms import TermsHistory, terms_key
from gridpact.ledger.rules.transactions import CancelOrder, Kind, OrderPayload, PlaceOrder
from gridpact.operations.agents.contract import AgentContext, MarketAgent
from gridpact.operations.agents.instructions import BookInstructions
from gridpact.operations.agents.limits import cap_wh
from gridpact.operations.agents.quoting import price_order
from gridpact.operations.agents.scarcity import BALANCED, UNSHARED
from gridpact.operations.duty import Request


def plan_orders(context: AgentContext[BookInstructions]) -> Iterator[Request]:
    """Order the forecast net energy of each open slot that has no order as instructed."""
    market = context.market.market
    payer = book_rules(context.market).fee_payer
    price = cache(partial(price_order, context.instructions, payer))
    history = cast("TermsHistory", context.view.value(terms_key(market)))

    def is_current(start_s: int, order: Order) -> bool:
        # Any coverage will do. Otherwise new readings would replace the orders of all members.
        tariff = context.slots[start_s].tariff
        own_tariff = context.get_own_tariff(start_s)
        loosest = price(order.side, tariff, UNSHARED, own_tariff)
        follows_scarcity = history.at(start_s).follows_scarcity
        tightest = price(order.side, tariff, BALANCED, own_tariff) if follows_scarcity else loosest
        if loosest is None or tightest is None:
            return False
        placed = order.price_micro_per_kwh, order.limit_micro_per_kwh
        ranges = zip(placed, loosest, tightest, strict=True)
        fits = order.energy_wh <= cap_wh(context, start_s, order.side, order.energy_wh)
        return fits and all(min(ends) <= value <= max(ends) for value, *ends in ranges)

    unordered = []
    for start_s, orders in _list_open_orders(context):
        # Orders that were in flight when the limits changed reach the ledger after the change.
        outdated = [o for o in orders if context.owns_orders and not is_current(start_s, o)]
        yield from (_cancel(market, start_s, order) for order in outdated)
        if len(outdated) == len(orders):
            unordered.append(start_s)
    read_coverage = cache(context.read_coverage)
    for start_s, net_wh in context.forecast_net_wh(unordered).items():
        side = Side.OFFER if net_wh > 0 else Side.BID
        coverage = UNSHARED
        if history.at(start_s).follows_scarcity:
            coverage = read_coverage().get(start_s, BALANCED)
        own_tariff = context.get_own_tariff(start_s)
        prices = price(side, context.slots[start_s].tariff, coverage, own_tariff)
        energy_wh = cap_wh(context, start_s, side, abs(net_wh))
        if energy_wh and prices is not None:
            quote, limit = prices
            order = OrderPayload(side, quote, energy_wh, limit, context.now_s * MS_PER_S)
            yield Request(Kind.ORDER, PlaceOrder(market, start_s), order, "place an order")


def cancel_orders(context: AgentContext[BookInstructions]) -> Iterator[Request]:
    """Cancel the agent's open orders, such as those that were in flight when it was paused."""
    if context.owns_orders:
        for start_s, orders in _list_open_orders(context):
            yield from (_cancel(context.market.market, start_s, order) for order in orders)


def _list_open_orders(context: AgentContext[BookInstructions]) -> Iterator[tuple[int, list[Order]]]:
    """Yield the start of each open slot with the member's orders in it."""
    for start_s, slot in context.slots.items():
        if slot.phase is Phase.OPEN:
            key = position_key("orders", context.member, context.market.market, start_s)
            stored = context.view.get(key, SlotOrders)
            yield start_s, stored.orders if stored else []


def _cancel(market: str, start_s: int, order: Order) -> Request:
    return Request(Kind.CANCEL, CancelOrder(market, start_s, order.nonce), what="cancel an order")


AGENT = MarketAgent(BookInstructions, plan_orders, pause=cancel_orders)
