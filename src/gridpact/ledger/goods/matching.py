"""Matching of the order books for goods at a uniform price, within the members' limits."""

from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Side, TieRule, Verdict
from gridpact.core.units import SECONDS_PER_DAY, floor_divide
from gridpact.ledger.days.goods import (
    BookingDay,
    GoodsSum,
    add_to_goods_day,
    find_booking_day,
    find_real_market,
)
from gridpact.ledger.goods.books import (
    BOOKS_SINCE,
    books_key,
    empty_book,
    get_books,
    trades_key,
    write_orders,
)
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.goods.turnover import add_turnover, compute_headroom_nano
from gridpact.ledger.goods.types import Books, GoodsOrder, GoodsOrders, GoodsTrades
from gridpact.ledger.kernel import AmountOverflowError, Draft, Leg, account_key, owner_of
from gridpact.ledger.rules.interfaces import DeferredContext, rules_version
from gridpact.ledger.rules.seats import separates_duties

if TYPE_CHECKING:
    from gridpact.ledger.orderbook.orders import Orders

BOOKS_PER_MATCHING = 128
"""Number of books that one transaction matches, so that its block does not delay a gate closure."""
REDUCTIONS_MAX = 8
"""Times that a book is matched with reduced orders before members over their limit are left out."""


class _RestingOrder(NamedTuple):
    """An order in the book, with the state key of its owner's orders."""

    key: str
    order: GoodsOrder

    @property
    def owner(self) -> str:
        """The member that placed the order."""
        return owner_of(self.key)


class _Fill(NamedTuple):
    """A trade between two resting orders."""

    bid: _RestingOrder
    offer: _RestingOrder
    quantity: int


class _Clearing(NamedTuple):
    """The trades of a book at their uniform price."""

    price_micro: int
    fills: list[_Fill]

    def sum_quantities(self) -> Counter[tuple[str, Side]]:
        """Return the units that each member buys or sells."""
        quantities: Counter[tuple[str, Side]] = Counter()
        for bid, offer, quantity in self.fills:
            quantities[bid.owner, Side.BID] += quantity
            quantities[offer.owner, Side.OFFER] += quantity
        return quantities


class BookOutcome(NamedTuple):
    """The result of matching one book."""

    verdict: Verdict
    is_waiting: bool = False
    """Whether orders that cross were held back, so that a later matching may fill them."""


_Book = dict[Side, list[_RestingOrder]]


def match_books(claimed: DeferredContext, register: Register) -> None:
    """Match the next books of a round, and publish their lowest asking prices.

    A round takes the books that had changed when it began, so that a book that keeps changing
    cannot hold up the others.
    """
    draft = claimed.draft
    books = get_books(draft, register.name)
    due, waiting = books.due, set(books.waiting)
    if not due:
        is_new_day = claimed.time_s // SECONDS_PER_DAY > books.matched_s // SECONDS_PER_DAY
        due = sorted({*books.changed, *(waiting if is_new_day else ())})
        draft.put(books_key(register.name), replace(books, changed=[]))
    asks = dict(books.asks)
    for good in due[:BOOKS_PER_MATCHING]:
        waiting.discard(good)
        asks.pop(good, None)
        with suppress(AmountOverflowError):  # It leaves this book as it was.
            if match_book(claimed, register, good, TieRule.PRO_RATA).is_waiting:
                waiting.add(good)
        if offers := _read_book(draft, register, good)[Side.OFFER]:
            asks[good] = min(offer.order.price_micro for offer in offers)
    rest = due[BOOKS_PER_MATCHING:]
    matched_s = books.matched_s if rest else claimed.time_s
    changed = get_books(draft, register.name).changed
    after = Books(changed, rest, sorted(waiting), sorted(asks.items()), matched_s)
    draft.put(books_key(register.name), after)


def match_book(
    claimed: DeferredContext, register: Register, good: str, tie: TieRule
) -> BookOutcome:
    """Match a book, or empty it if the good is no longer tradable. Unfilled orders remain."""
    # The order book needs numpy, which `verify` must not load.
    from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX

    rules, draft = claimed.rules, claimed.draft
    unit_nano = register.unit_nano(rules, draft, good)
    if isinstance(unit_nano, Verdict):
        empty_book(rules, draft, register, good)
        return BookOutcome(Verdict.ACCEPTED)
    book = _read_book(draft, register, good)
    if not all(book.values()):
        return BookOutcome(Verdict.ACCEPTED)
    if any(sum(item.order.quantity for item in side) > ENERGY_TOTAL_MAX for side in book.values()):
        return BookOutcome(Verdict.OVERFLOW)
    is_billed = rules_version(rules, draft) >= BOOKS_SINCE and bool(find_real_market(rules, draft))
    booking = find_booking_day(rules, draft) if is_billed else None
    if is_billed and booking is None:
        return BookOutcome(Verdict.ACCEPTED, is_waiting=True)
    is_limited = is_billed or separates_duties(rules, draft)
    if is_limited:
        owners = {resting.owner for side in book.values() for resting in side}
        barred = register.list_barred(rules, draft, good, owners) if register.list_barred else []
        clearing, is_reduced = _clear_within_limits(claimed, book, unit_nano, tie, barred)
    else:
        clearing, is_reduced = _clear(book, {}, tie), False
    if clearing.fills:
        _settle(claimed, register, good, clearing, unit_nano)
        if is_limited:
            _record(claimed, register.name, clearing, unit_nano, booking)
    return BookOutcome(Verdict.ACCEPTED, is_reduced)


def _read_book(draft: Draft, register: Register, good: str) -> _Book:
    book: _Book = {Side.BID: [], Side.OFFER: []}
    for key in sorted(draft.group(f"goods-orders/{register.name}/{good}"), key=owner_of):
        stored = draft.require(key, GoodsOrders)
        book[stored.side] += [_RestingOrder(key, order) for order in stored.orders]
    return book


def _clear_within_limits(
    claimed: DeferredContext, book: _Book, unit_nano: int, tie: TieRule, barred: Sequence[str]
) -> tuple[_Clearing, bool]:
    """Clear a book so that no member exceeds its limit; also return whether any was reduced.

    The orders are reduced and matched again. Cutting the trades instead would leave the other side
    tied to a member that cannot trade.
    """
    caps = dict.fromkeys(barred, 0)
    reductions = 0
    while True:
        clearing = _clear(book, caps, tie)
        cost_nano, reduced = clearing.price_micro * unit_nano, {}
        for (member, _), quantity in clearing.sum_quantities().items():
            headroom_nano = compute_headroom_nano(claimed.draft, member, claimed.time_s)
            if quantity * cost_nano > headroom_nano:
                reduced[member] = floor_divide(headroom_nano, cost_nano)
        if not reduced:
            return clearing, bool(caps)
        # A reduction can raise the price, and so require another. Leaving members out must end.
        reductions += 1
        caps |= reduced if reductions <= REDUCTIONS_MAX else dict.fromkeys(reduced, 0)


def _clear(book: _Book, caps: Mapping[str, int], tie: TieRule) -> _Clearing:
    """Match a book in which some members may trade only a number of units."""
    from gridpact.ledger.orderbook.uniform_price import match

    bids, bid_columns = _build_columns(book[Side.BID], caps)
    offers, offer_columns = _build_columns(book[Side.OFFER], caps)
    if not bids or not offers:
        return _Clearing(0, [])
    trades = match(bid_columns, offer_columns, tie).trades
    if not len(trades):
        return _Clearing(0, [])
    rows = zip(trades.bid.tolist(), trades.offer.tolist(), trades.energy_wh.tolist(), strict=True)
    fills = [_Fill(bids[bid], offers[offer], quantity) for bid, offer, quantity in rows]
    # The uniform price is an integer stored doubled, so halving it is exact.
    return _Clearing(int(trades.price_sum_micro_per_kwh[0]) // 2, fills)


def _build_columns(
    side: Sequence[_RestingOrder], caps: Mapping[str, int]
) -> tuple[list[_RestingOrder], Orders]:
    """Return the orders of one side that take part, and the matcher's arrays for them."""
    from gridpact.ledger.orderbook.orders import Orders

    left, rows, quantities = dict(caps), [], []
    for resting in side:
        quantity = resting.order.quantity
        if resting.owner in left:
            quantity = min(quantity, left[resting.owner])
            left[resting.owner] -= quantity
        if quantity:
            rows.append(resting)
            quantities.append(quantity)
    return rows, Orders.of(
        price_micro_per_kwh=[row.order.price_micro for row in rows],
        energy_wh=quantities,
        submitted_ms=[row.order.submitted_ms for row in rows],
    )


def _settle(
    claimed: DeferredContext, register: Register, good: str, clearing: _Clearing, unit_nano: int
) -> None:
    """Move the money and the units of a book's trades, and reduce the orders."""
    rules, draft, cost_nano = claimed.rules, claimed.draft, clearing.price_micro * unit_nano
    legs = []
    filled: Counter[_RestingOrder] = Counter()
    for bid, offer, quantity in clearing.fills:
        held_nano = bid.order.price_micro * quantity * unit_nano
        legs.append(Leg(account_key(bid.owner), held_nano - quantity * cost_nano, -held_nano))
        legs.append(Leg(account_key(offer.owner), quantity * cost_nano, 0))
        filled[bid] += quantity
        filled[offer] += quantity
    # All money is posted as one set before any other write: it may overflow, and a barrier does
    # not roll back a failed effect.
    draft.post(*legs)
    for bid, offer, quantity in clearing.fills:
        register.deliver(rules, draft, offer.owner, bid.owner, good, quantity, quantity * cost_nano)
    # Orders that took no part are written too: that renews their salts, which are in the root.
    for key in draft.group(f"goods-orders/{register.name}/{good}"):
        stored = draft.require(key, GoodsOrders)
        left = (
            replace(order, quantity=order.quantity - filled[_RestingOrder(key, order)])
            for order in stored.orders
        )
        write_orders(draft, key, stored, [order for order in left if order.quantity])
    key = trades_key(register.name, good)
    before = draft.get(key, GoodsTrades)
    matchings = 1 if before is None else before.matchings + 1
    total = sum(fill.quantity for fill in clearing.fills)
    draft.put(key, GoodsTrades(matchings, clearing.price_micro, total))


def _record(
    claimed: DeferredContext,
    register: str,
    clearing: _Clearing,
    unit_nano: int,
    booking: BookingDay | None,
) -> None:
    """Count a book's trades against the members' limits, and note them for their bills."""
    for (member, side), quantity in sorted(clearing.sum_quantities().items()):
        amount_nano = quantity * unit_nano * clearing.price_micro
        add_turnover(claimed.draft, member, amount_nano, claimed.time_s)
        if booking is not None:
            trade = GoodsSum(register, side, quantity * unit_nano, amount_nano)
            add_to_goods_day(claimed.draft, member, booking, trade)
