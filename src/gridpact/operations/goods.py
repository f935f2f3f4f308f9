"""The order book for goods in a real market: the duty to match it, and members' standing orders."""

from collections.abc import Iterator, Mapping
from itertools import batched
from typing import NamedTuple, cast

from gridpact.core.model import Clock, Side, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.types import Membership, membership_key, midnight_s
from gridpact.ledger.goods.books import BOOKS, BOOKS_SINCE, books_key, orders_key
from gridpact.ledger.goods.types import (
    STANDING,
    STANDING_ORDERS_MAX,
    Books,
    GoodsOrders,
    MatchBooks,
    SetStandingOrders,
    StandingOrder,
    StandingOrders,
)
from gridpact.ledger.rules.keys import CLOCK, RULES, RulesInForce, slot_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.duty import Context, Request, Step, Wake
from gridpact.operations.view import LedgerView

MATCHING_INTERVAL_S = 300
"""Shortest time between two rounds of matchings, in which all agents can answer new offers."""


class WantedOrder(NamedTuple):
    """The standing order that a member wants for a good."""

    side: Side
    price_micro: int
    quantity: int
    """Number of units; for an offer, including those that it has locked already."""


def match_goods(context: Context) -> Iterator[Step]:
    """Match the books that have changed, and once a day those in which trades wait."""
    for register, books in context.view.scan_by_name(f"{BOOKS}/", Books).items():
        if books.due:
            due_s = 0
        elif books.changed:
            due_s = books.matched_s + MATCHING_INTERVAL_S
        elif books.waiting:
            # The margin keeps a block whose time lags from falling into the day before.
            due_s = (books.matched_s // SECONDS_PER_DAY + 1) * SECONDS_PER_DAY + MATCHING_INTERVAL_S
        else:
            continue
        if due_s > context.now_s:
            yield Wake(due_s)
        elif not context.view.pending(Kind.MATCH_BOOKS):
            what = f"match the orders for {register}"
            stage = books.matched_s, len(books.due)
            yield Request(Kind.MATCH_BOOKS, MatchBooks(register, 0), what=what, stage=stage)


def read_rules_version(view: LedgerView) -> int:
    """Return the version of the rules that is in force."""
    raised = view.get(RULES, RulesInForce)
    return view.genesis.app_version if raised is None else raised.version


def read_standing_orders(view: LedgerView, member: str, register: str) -> dict[str, WantedOrder]:
    """Return the unfilled part of a member's standing orders, by good."""
    if view.value(books_key(register)) is None:  # This spares a scan of the state.
        return {}
    stored = view.scan_by_name(orders_key(member, register, ""), GoodsOrders)
    return {
        good: WantedOrder(orders.side, order.price_micro, order.quantity)
        for good, orders in stored.items()
        for order in orders.orders
        if order.nonce == STANDING
    }


def plan_orders(
    context: Context,
    register: str,
    wanted: Mapping[str, WantedOrder],
    *,
    needs_membership: bool = True,
) -> Iterator[Request]:
    """Yield the requests that turn the member's standing orders into `wanted`, by good.

    With `needs_membership`, all orders are withdrawn outside the membership, because a trade would
    bring another invoice.
    """
    view, member = context.view, context.party
    may_trade = read_rules_version(view) >= BOOKS_SINCE
    if not (wanted and may_trade and (not needs_membership or _takes_part(context))):
        wanted = {}
    wanted = {good: order for good, order in wanted.items() if order.quantity > 0}
    standing = read_standing_orders(view, member, register)
    changes = [
        StandingOrder(good, order.side, 0, 0)
        for good, order in standing.items()
        if good not in wanted
    ]
    changes += [
        StandingOrder(good, *order)
        for good, order in sorted(wanted.items())
        if standing.get(good) != order
    ]
    for batch in batched(changes, STANDING_ORDERS_MAX):
        payload = StandingOrders(list(batch))
        what = f"update the orders for {register}"
        yield Request(Kind.STANDING_ORDERS, SetStandingOrders(register), payload, what)


def find_market_day(context: Context) -> str:
    """Return the day of the latest closed gate, on which trades are billed; empty before it."""
    view, market = context.view, context.market
    closed_s = cast("Clock", view.value(CLOCK)).closed_s[view.genesis.markets.index(market)]
    slot = view.get(slot_key(market.market, closed_s), SlotState)
    return "" if slot is None else slot.tariff.billing_day


def _takes_part(context: Context) -> bool:
    day = find_market_day(context)
    membership = context.view.get(membership_key(context.party, context.market.market), Membership)
    if not day or membership is None:
        return bool(day)
    return any(term.since_s <= midnight_s(day) < term.until_s for term in membership.participations)
