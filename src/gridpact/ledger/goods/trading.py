"""Orders for goods, placed immediately and matched at a barrier at a uniform price.

An offer locks units and a bid escrows money, so every match can be settled. A member may have
orders on only one side of a good, which prevents it from setting the price by wash trading.
"""

from __future__ import annotations

from collections import Counter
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
from gridpact.ledger.limits.check import begin_check
from gridpact.ledger.rules.interfaces import Call, Claimed, KindRule, Rules
from gridpact.ledger.rules.keys import Leaf, of_slot
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.orders import Orders


def orders_key(owner: str, register: str, good: str) -> str:
    """Return the key of a member's open orders for a good."""
    return f"goods-orders/{owner}/{register}/{good}"


def trades_key(register: str, good: str) -> str:
    """Return the key of a good's last trading result."""
    return f"goods-trades/{register}/{good}"


def _held_nano(orders: GoodsOrders, _: Phase) -> int:
    return orders.held_nano


BOOK_LEAVES = (
    Leaf("goods-orders", GoodsOrders, Privacy.OWNED, of_slot, held_nano=_held_nano),
    Leaf("goods-trades", GoodsTrades, Privacy.PUBLIC),
)


@dataclass(frozen=True, slots=True)
class _RestingOrder:
    """A resting order in the book."""

    key: str
    """State key of the owner's orders."""
    order: GoodsOrder

    @property
    def owner(self) -> str:
        """The member that placed the order."""
        return owner_of(self.key)


def book_kinds(registers: Mapping[str, Register]) -> dict[int, KindRule]:
    """Return the transaction types of the order book.

    Args:
        registers: all registries with tradable goods, by name.
    """

    def place(call: Call, body: PlaceGoodsOrder, payload: GoodsOrderPayload) -> Verdict:
        """Add an order to the book and reserve its money or units.

        Rejections: UNKNOWN_PARTY, TOO_MANY_ORDERS, UNKNOWN_GOOD, INSUFFICIENT_FUNDS, OVERFLOW; for
        allowances HOLDING_SHORT; for certificates CERTIFICATES_NOT_HELD, CERTIFICATES_LOCKED,
        CERTIFICATES_EXPIRED, TRANSFERS_EXHAUSTED; then OTHER_SIDE.
        """
        return _place(call, registers.get(body.register), body, payload)

    def cancel(call: Call, body: CancelGoodsOrder, _: None) -> Verdict:
        """Take an order out of the book. Rejections: UNKNOWN_ORDER."""
        key = orders_key(call.sender, body.register, body.good)
        stored = call.draft.get(key, GoodsOrders)
        matching = (
            [o for o in stored.orders if o.nonce == body.order_nonce] if stored is not None else []
        )
        if stored is None or not matching:
            return Verdict.UNKNOWN_ORDER
        cancelled = msgspec.structs.replace(stored, orders=matching)
        _release(call.rules, call.draft, registers[body.register], key, cancelled)
        _write(call.draft, key, stored, [order for order in stored.orders if order not in matching])
        return Verdict.ACCEPTED

    def ask(call: Call, body: MatchGoods, _: None) -> Verdict:
        """Request a matching at the next barrier. Rejections: UNKNOWN_GOOD."""
        unit_nano = _unit_nano(call.rules, call.draft, registers.get(body.register), body.good)
        if unit_nano is Verdict.UNKNOWN_GOOD:
            return Verdict.UNKNOWN_GOOD
        return Verdict.ACCEPTED

    def match(claimed: Claimed, body: MatchGoods, _: None) -> Verdict:
        """Match the book, or empty it if the good is no longer tradable.

        Rejections: OVERFLOW of an account or of one side's total quantity; APPROVAL_MISSING if a
        member's purchases or sales exceed its limit on bookings.
        """
        rules, draft, register = claimed.rules, claimed.draft, registers[body.register]
        unit_nano = register.unit_nano(rules, draft, body.good)
        if isinstance(unit_nano, Verdict):
            empty_book(rules, draft, register, body.good)
            return Verdict.ACCEPTED
        return _match(claimed, register, body.good, unit_nano)

    return {
        Kind.GOODS_ORDER: KindRule(Role.MEMBER, place, since=5),
        Kind.GOODS_CANCEL: KindRule(Role.MEMBER, cancel, since=5),
        Kind.GOODS_MATCHING: KindRule(Role.OPERATOR, ask, effect=match, rank=92, since=5),
    }


def empty_book(rules: Rules, draft: Draft, register: Register, good: str) -> None:
    """Cancel all orders for a good and release their money and units."""
    for key in draft.group(f"goods-orders/{register.name}/{good}"):
        _release(rules, draft, register, key, draft.require(key, GoodsOrders))
        draft.delete(key)


def cut_offers(draft: Draft, key: str, quantity: int) -> None:
    """Reduce a member's offers to `quantity` units after its holding has shrunk.

    Args:
        key: state key of the member's orders for a good. The newest offers are reduced first.
        quantity: number of units that remain locked for the offers.
    """
    stored = draft.get(key, GoodsOrders)
    if stored is None or stored.side != Side.OFFER:
        return
    left = []
    for order in stored.orders:
        rest = min(order.quantity, quantity)
        quantity -= rest
        if rest:
            left.append(msgspec.structs.replace(order, quantity=rest))
    if left != stored.orders:
        _write(draft, key, stored, left)


def _unit_nano(rules: Rules, draft: Draft, register: Register | None, good: str) -> int | Verdict:
    """Return the cost in nano of one unit of a good at a price of 1 micro, or the rejection."""
    return Verdict.UNKNOWN_GOOD if register is None else register.unit_nano(rules, draft, good)


def _place(
    call: Call, register: Register | None, body: PlaceGoodsOrder, payload: GoodsOrderPayload
) -> Verdict:
    draft, sender = call.draft, call.sender
    account = draft.get(account_key(sender), Account)
    if account is None:
        return Verdict.UNKNOWN_PARTY
    key = orders_key(sender, body.register, body.good)
    stored = draft.get(key, GoodsOrders)
    if stored is not None and len(stored.orders) >= ORDERS_MAX:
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
    if stored is not None and stored.side != payload.side:
        return Verdict.OTHER_SIDE
    if placed.held_nano:
        draft.post(Leg(account_key(sender), -placed.held_nano, placed.held_nano))
    _write(draft, key, placed, [*(stored.orders if stored is not None else []), order])
    return Verdict.ACCEPTED


def _write(draft: Draft, key: str, stored: GoodsOrders, orders: list[GoodsOrder]) -> None:
    """Write a member's orders for a good, deleting the entry if there are none."""
    draft.put_or_delete(key, msgspec.structs.replace(stored, orders=orders) if orders else None)


def _release(rules: Rules, draft: Draft, register: Register, key: str, orders: GoodsOrders) -> None:
    """Release the money or units reserved for the given orders."""
    _, owner, _, good = key.split("/", 3)
    if orders.side == Side.OFFER:
        quantity = sum(order.quantity for order in orders.orders)
        register.unlock(rules, draft, owner, good, quantity)
    elif orders.held_nano:
        draft.post(Leg(account_key(owner), orders.held_nano, -orders.held_nano))


def _match(claimed: Claimed, register: Register, good: str, unit_nano: int) -> Verdict:
    """Clear the book at the uniform price; unmatched quantities remain in the book."""
    # The order book needs numpy, which `verify` must not load.
    from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX
    from gridpact.ledger.orderbook.uniform_price import match

    rules, draft = claimed.rules, claimed.draft
    book: dict[Side, list[_RestingOrder]] = {Side.BID: [], Side.OFFER: []}
    for key in sorted(draft.group(f"goods-orders/{register.name}/{good}"), key=owner_of):
        stored = draft.require(key, GoodsOrders)
        book[stored.side] += [_RestingOrder(key, order) for order in stored.orders]
    bids, offers = book[Side.BID], book[Side.OFFER]
    if not bids or not offers:
        return Verdict.ACCEPTED
    if any(sum(item.order.quantity for item in side) > ENERGY_TOTAL_MAX for side in book.values()):
        return Verdict.OVERFLOW
    matching = match(_columns(bids), _columns(offers), TieRule.TIME)
    trades = matching.trades
    if not len(trades):
        return Verdict.ACCEPTED
    # The uniform price is an integer stored doubled, so halving it is exact.
    price_micro = int(trades.price_sum_micro_per_kwh[0]) // 2
    fills = [
        (bids[bid], offers[offer], quantity)
        for bid, offer, quantity in zip(
            trades.bid.tolist(), trades.offer.tolist(), trades.energy_wh.tolist(), strict=True
        )
    ]
    legs = []
    proceeds_nano: Counter[str] = Counter()
    for bid, offer, quantity in fills:
        held_nano = bid.order.price_micro * quantity * unit_nano
        paid_nano = price_micro * quantity * unit_nano
        legs.append(Leg(account_key(bid.owner), held_nano - paid_nano, -held_nano))
        legs.append(Leg(account_key(offer.owner), paid_nano, 0))
        proceeds_nano[bid.owner] -= paid_nano
        proceeds_nano[offer.owner] += paid_nano
    # The office holds some members' keys, and could move any amount by trading in their names. A
    # maximum price would not stop it, because the same units can be sold back and forth.
    if check := begin_check(claimed):
        if any(check.book_trade(*proceeds) for proceeds in sorted(proceeds_nano.items())):
            return Verdict.APPROVAL_MISSING
        check.require_range()
    draft.post(*legs)
    if check:
        check.store(draft)
    # All money was posted as one set before any other write: it may overflow, and a barrier does
    # not roll back a failed effect.
    for bid, offer, quantity in fills:
        paid_nano = price_micro * quantity * unit_nano
        register.deliver(rules, draft, offer.owner, bid.owner, good, quantity, paid_nano)
    _store_remainders(draft, bids, matching.remaining_bid_wh.tolist())
    _store_remainders(draft, offers, matching.remaining_offer_wh.tolist())
    key = trades_key(register.name, good)
    before = draft.get(key, GoodsTrades)
    matchings = 1 if before is None else before.matchings + 1
    draft.put(key, GoodsTrades(matchings, price_micro, sum(quantity for _, _, quantity in fills)))
    return Verdict.ACCEPTED


def _columns(side: Sequence[_RestingOrder]) -> Orders:
    """Convert a good's bids or offers to the matcher's arrays, ranked by owner and nonce."""
    from gridpact.ledger.orderbook.orders import Orders

    orders = [resting.order for resting in side]
    return Orders.of(
        price_micro_per_kwh=[order.price_micro for order in orders],
        energy_wh=[order.quantity for order in orders],
        submitted_ms=[order.submitted_ms for order in orders],
    )


def _store_remainders(
    draft: Draft, resting: Sequence[_RestingOrder], remaining: Sequence[int]
) -> None:
    """Store the unfilled remainder of one side's orders."""
    left: dict[str, list[GoodsOrder]] = {item.key: [] for item in resting}
    for item, quantity in zip(resting, remaining, strict=True):
        if quantity:
            left[item.key].append(msgspec.structs.replace(item.order, quantity=quantity))
    for key, orders in left.items():
        _write(draft, key, draft.require(key, GoodsOrders), orders)
