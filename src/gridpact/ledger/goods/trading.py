"""Orders for goods: placed at once, matched at a barrier, all at one price.

Units are set aside for an offer, money for a bid, so that every match can be carried out. A member
has orders on one side of a good only: who trades with itself could otherwise name its price.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import Phase, Role, Side, TieRule, Verdict
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.goods.types import (
    ORDERS_MAX,
    CancelGoodsOrder,
    GoodsOrder,
    GoodsOrderPayload,
    GoodsOrders,
    GoodsTrades,
    MatchGoods,
    PlaceGoodsOrder,
)
from gridpact.ledger.kernel import Account, Draft, Leg, Privacy, account_key, owner_of
from gridpact.ledger.rules.interfaces import Call, Claimed, KindRule, Rules
from gridpact.ledger.rules.keys import Leaf, of_slot
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.orders import Orders


def orders_key(owner: str, register: str, good: str) -> str:
    """Name a member's open orders for a good."""
    return f"goods-orders/{owner}/{register}/{good}"


def trades_key(register: str, good: str) -> str:
    """Name what was traded of a good."""
    return f"goods-trades/{register}/{good}"


def _held_nano(held: GoodsOrders, _: Phase) -> int:
    return held.held_nano


BOOK_LEAVES = (
    Leaf("goods-orders", GoodsOrders, Privacy.OWNED, of_slot, held_nano=_held_nano),
    Leaf("goods-trades", GoodsTrades, Privacy.PUBLIC),
)


@dataclass(frozen=True, slots=True)
class _Resting:
    """One order in the book."""

    key: str
    """Of its owner's orders."""
    order: GoodsOrder

    @property
    def owner(self) -> str:
        """Who placed it."""
        return owner_of(self.key)


def book_kinds(registers: Mapping[str, Register]) -> dict[int, KindRule]:
    """Return the transactions of the book.

    Args:
        registers: by name, all whose goods can be ordered.
    """

    def place(call: Call, body: PlaceGoodsOrder, payload: GoodsOrderPayload) -> Verdict:
        """Put an order into the book and set aside what it needs.

        Refusals: UNKNOWN_PARTY, TOO_MANY_ORDERS, INSUFFICIENT_FUNDS, OVERFLOW, those of the
        register, OTHER_SIDE.
        """
        return _place(call, registers.get(body.register), body, payload)

    def cancel(call: Call, body: CancelGoodsOrder, _: None) -> Verdict:
        """Take an order out of the book. Refusals: UNKNOWN_ORDER."""
        key = orders_key(call.sender, body.register, body.good)
        held = call.draft.get(key, GoodsOrders)
        found = [o for o in held.orders if o.nonce == body.order_nonce] if held is not None else []
        if held is None or not found:
            return Verdict.UNKNOWN_ORDER
        back = msgspec.structs.replace(held, orders=found)
        _give_back(call.rules, call.draft, registers[body.register], key, back)
        _write(call.draft, key, held, [order for order in held.orders if order not in found])
        return Verdict.ACCEPTED

    def ask(call: Call, body: MatchGoods, _: None) -> Verdict:
        """Ask for the book to be matched. Refusals: UNKNOWN_GOOD."""
        unit_nano = _unit_nano(call.rules, call.draft, registers.get(body.register), body.good)
        if unit_nano is Verdict.UNKNOWN_GOOD:
            return Verdict.UNKNOWN_GOOD
        return Verdict.ACCEPTED

    def match(claimed: Claimed, body: MatchGoods, _: None) -> Verdict:
        """Match the book, or empty it when the good is sold no longer.

        Refusals: OVERFLOW, of an account or of the units of one side.
        """
        rules, draft, register = claimed.rules, claimed.draft, registers[body.register]
        unit_nano = register.unit_nano(rules, draft, body.good)
        if isinstance(unit_nano, Verdict):
            empty_book(rules, draft, register, body.good)
            return Verdict.ACCEPTED
        return _match(rules, draft, register, body.good, unit_nano)

    return {
        Kind.GOODS_ORDER: KindRule(Role.MEMBER, place, since=5),
        Kind.GOODS_CANCEL: KindRule(Role.MEMBER, cancel, since=5),
        Kind.GOODS_MATCHING: KindRule(Role.OPERATOR, ask, effect=match, rank=92, since=5),
    }


def empty_book(rules: Rules, draft: Draft, register: Register, good: str) -> None:
    """Take all orders for a good out of the book and give back what was set aside."""
    for key in draft.group(f"goods-orders/{register.name}/{good}"):
        _give_back(rules, draft, register, key, draft.require(key, GoodsOrders))
        draft.delete(key)


def cut_offers(draft: Draft, key: str, quantity: int) -> None:
    """Leave no more than so many units on offer, where others have left their owner's holding.

    Args:
        key: of a member's orders for a good. Its newest offers are cut first.
        quantity: units that are still set aside for them.
    """
    held = draft.get(key, GoodsOrders)
    if held is None or held.side != Side.OFFER:
        return
    left = []
    for order in held.orders:
        rest = min(order.quantity, quantity)
        quantity -= rest
        left += [msgspec.structs.replace(order, quantity=rest)] if rest else []
    if left != held.orders:
        _write(draft, key, held, left)


def _unit_nano(rules: Rules, draft: Draft, register: Register | None, good: str) -> int | Verdict:
    """Return what a unit costs at a price of 1, or why nothing can be ordered."""
    return Verdict.UNKNOWN_GOOD if register is None else register.unit_nano(rules, draft, good)


def _place(
    call: Call, register: Register | None, body: PlaceGoodsOrder, payload: GoodsOrderPayload
) -> Verdict:
    draft, sender = call.draft, call.sender
    account = draft.get(account_key(sender), Account)
    if account is None:
        return Verdict.UNKNOWN_PARTY
    key = orders_key(sender, body.register, body.good)
    held = draft.get(key, GoodsOrders)
    if held is not None and len(held.orders) >= ORDERS_MAX:
        return Verdict.TOO_MANY_ORDERS
    unit_nano = _unit_nano(call.rules, draft, register, body.good)
    if register is None or isinstance(unit_nano, Verdict):
        return Verdict(unit_nano)
    order = GoodsOrder(
        call.envelope.nonce, payload.price_micro, payload.quantity, payload.submitted_ms
    )
    placed = GoodsOrders(payload.side, unit_nano, [order])
    if placed.held_nano and not account.can_hold(placed.held_nano):
        return Verdict.INSUFFICIENT_FUNDS
    if payload.side == Side.OFFER:
        verdict = register.lock(call.rules, draft, sender, body.good, order.quantity)
        if verdict != Verdict.ACCEPTED:
            return verdict
    if held is not None and held.side != payload.side:
        return Verdict.OTHER_SIDE
    if placed.held_nano:
        draft.post(Leg(account_key(sender), -placed.held_nano, placed.held_nano))
    _write(draft, key, placed, [*(held.orders if held is not None else []), order])
    return Verdict.ACCEPTED


def _write(draft: Draft, key: str, held: GoodsOrders, orders: list[GoodsOrder]) -> None:
    """Write a member's orders for a good; none leave no entry."""
    draft.put_or_delete(key, msgspec.structs.replace(held, orders=orders) if orders else None)


def _give_back(
    rules: Rules, draft: Draft, register: Register, key: str, orders: GoodsOrders
) -> None:
    """Give back what was set aside for some of the orders under a key."""
    _, owner, _, good = key.split("/", 3)
    if orders.side == Side.OFFER:
        quantity = sum(order.quantity for order in orders.orders)
        register.unlock(rules, draft, owner, good, quantity)
    elif orders.held_nano:
        draft.post(Leg(account_key(owner), orders.held_nano, -orders.held_nano))


def _match(rules: Rules, draft: Draft, register: Register, good: str, unit_nano: int) -> Verdict:
    """Let the book trade at the price where supply meets demand; the rest stays in it.

    All money moves in one set, before anything else is written: it may not fit an account.
    """
    # The order book needs numpy, which `verify` must not load.
    from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX
    from gridpact.ledger.orderbook.uniform_price import match

    book: dict[Side, list[_Resting]] = {Side.BID: [], Side.OFFER: []}
    for key in sorted(draft.group(f"goods-orders/{register.name}/{good}"), key=owner_of):
        held = draft.require(key, GoodsOrders)
        book[held.side] += [_Resting(key, order) for order in held.orders]
    bids, offers = book[Side.BID], book[Side.OFFER]
    if not bids or not offers:
        return Verdict.ACCEPTED
    if any(sum(item.order.quantity for item in side) > ENERGY_TOTAL_MAX for side in book.values()):
        return Verdict.OVERFLOW
    matching = match(_columns(bids), _columns(offers), TieRule.TIME)
    trades = matching.trades
    if not len(trades):
        return Verdict.ACCEPTED
    # Everybody trades at one whole price, which comes as its double.
    price_micro = int(trades.price_sum_micro_per_kwh[0]) // 2
    sold = [
        (bids[bid], offers[offer], quantity)
        for bid, offer, quantity in zip(
            trades.bid.tolist(), trades.offer.tolist(), trades.energy_wh.tolist(), strict=True
        )
    ]
    legs = []
    for bid, offer, quantity in sold:
        held_nano = bid.order.price_micro * quantity * unit_nano
        paid_nano = price_micro * quantity * unit_nano
        legs.append(Leg(account_key(bid.owner), held_nano - paid_nano, -held_nano))
        legs.append(Leg(account_key(offer.owner), paid_nano, 0))
    draft.post(*legs)
    for bid, offer, quantity in sold:
        paid_nano = price_micro * quantity * unit_nano
        register.deliver(rules, draft, offer.owner, bid.owner, good, quantity, paid_nano)
    _keep_rest(draft, bids, matching.remaining_bid_wh.tolist())
    _keep_rest(draft, offers, matching.remaining_offer_wh.tolist())
    key = trades_key(register.name, good)
    before = draft.get(key, GoodsTrades)
    matchings = 1 if before is None else before.matchings + 1
    draft.put(key, GoodsTrades(matchings, price_micro, sum(quantity for _, _, quantity in sold)))
    return Verdict.ACCEPTED


def _columns(side: Sequence[_Resting]) -> Orders:
    """Return a side as the matching of energy reads it, ranked by owner and nonce."""
    from gridpact.ledger.orderbook.orders import Orders

    orders = [resting.order for resting in side]
    return Orders.of(
        price_micro_per_kwh=[order.price_micro for order in orders],
        energy_wh=[order.quantity for order in orders],
        submitted_ms=[order.submitted_ms for order in orders],
    )


def _keep_rest(draft: Draft, resting: Sequence[_Resting], remaining: Sequence[int]) -> None:
    """Write what is left of the orders of one side."""
    left: dict[str, list[GoodsOrder]] = {each.key: [] for each in resting}
    for each, quantity in zip(resting, remaining, strict=True):
        if quantity:
            left[each.key].append(msgspec.structs.replace(each.order, quantity=quantity))
    for key, orders in left.items():
        _write(draft, key, draft.require(key, GoodsOrders), orders)
