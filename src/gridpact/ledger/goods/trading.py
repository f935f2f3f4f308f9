"""Orders for goods, placed immediately and matched at a barrier at a uniform price.

An offer locks units and a bid escrows money, so every match can be settled. A member may have
orders on only one side of a good, which prevents it from setting the price by wash trading.
"""

from collections.abc import Mapping

from msgspec.structs import replace

from gridpact.core.model import Role, Side, TieRule, Verdict
from gridpact.ledger.goods.books import (
    BOOKS_SINCE,
    books_key,
    mark_changed,
    orders_key,
    release_orders,
    write_orders,
)
from gridpact.ledger.goods.matching import match_book, match_books
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.goods.types import (
    ORDERS_MAX,
    STANDING,
    CancelGoodsOrder,
    GoodsOrder,
    GoodsOrderPayload,
    GoodsOrders,
    MatchBooks,
    MatchGoods,
    PlaceGoodsOrder,
    SetStandingOrders,
    StandingOrders,
)
from gridpact.ledger.kernel import Account, Draft, Leg, account_key
from gridpact.ledger.rules.interfaces import Call, DeferredContext, KindRule, Rules
from gridpact.ledger.rules.transactions import Kind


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
        nonce = call.envelope.nonce
        order = GoodsOrder(nonce, payload.price_micro, payload.quantity, payload.submitted_ms)
        verdict = _place(call, registers.get(body.register), body.good, payload.side, order)
        if verdict == Verdict.ACCEPTED:
            mark_changed(call.rules, call.draft, body.register, [body.good])
        return verdict

    def cancel(call: Call, body: CancelGoodsOrder, _: None) -> Verdict:
        """Take an order out of the book. Rejections: UNKNOWN_ORDER."""
        register = registers.get(body.register)
        if register is None or not _cancel(call, register, body.good, body.order_nonce):
            return Verdict.UNKNOWN_ORDER
        mark_changed(call.rules, call.draft, body.register, [body.good])
        return Verdict.ACCEPTED

    def set_standing(call: Call, body: SetStandingOrders, payload: StandingOrders) -> Verdict:
        """Replace the sender's standing order for each of these goods, all or none of them.

        Rejections: UNKNOWN_GOOD, then for the first order that fails any rejection of a single
        order, such as INSUFFICIENT_FUNDS.
        """
        if (register := registers.get(body.register)) is None:
            return Verdict.UNKNOWN_GOOD
        changed = []
        for wanted in payload.orders:
            if _cancel(call, register, wanted.good, STANDING) or wanted.quantity:
                changed.append(wanted.good)
            if wanted.quantity:
                order = GoodsOrder(STANDING, wanted.price_micro, wanted.quantity, 0)
                verdict = _place(call, register, wanted.good, wanted.side, order)
                if verdict != Verdict.ACCEPTED:
                    return verdict
        mark_changed(call.rules, call.draft, body.register, changed)
        return Verdict.ACCEPTED

    def ask(call: Call, body: MatchGoods, _: None) -> Verdict:
        """Request a matching at the next barrier. Rejections: UNKNOWN_GOOD."""
        unit_nano = _unit_nano(call.rules, call.draft, registers.get(body.register), body.good)
        if unit_nano is Verdict.UNKNOWN_GOOD:
            return Verdict.UNKNOWN_GOOD
        return Verdict.ACCEPTED

    def match(claimed: DeferredContext, body: MatchGoods, _: None) -> Verdict:
        """Match the book, or empty it if the good is no longer tradable.

        Rejections: OVERFLOW of an account or of one side's total quantity.
        """
        return match_book(claimed, registers[body.register], body.good, TieRule.TIME).verdict

    def ask_round(call: Call, body: MatchBooks, _: None) -> Verdict:
        """Request a matching of the changed books at the next barrier.

        Rejections: UNKNOWN_GOOD if the registry has never had an order.
        """
        is_known = call.draft.entry(books_key(body.register)) is not None
        return Verdict.ACCEPTED if is_known else Verdict.UNKNOWN_GOOD

    def match_round(claimed: DeferredContext, body: MatchBooks, _: None) -> Verdict:
        """Match up to 128 books, and fill equal orders pro rata. Rejections: none."""
        match_books(claimed, registers[body.register])
        return Verdict.ACCEPTED

    return {
        Kind.GOODS_ORDER: KindRule(Role.MEMBER, place, since=5),
        Kind.GOODS_CANCEL: KindRule(Role.MEMBER, cancel, since=5),
        Kind.GOODS_MATCHING: KindRule(Role.OPERATOR, ask, effect=match, rank=92, since=5),
        Kind.STANDING_ORDERS: KindRule(Role.MEMBER, set_standing, since=BOOKS_SINCE),
        Kind.MATCH_BOOKS: KindRule(
            Role.OPERATOR, ask_round, effect=match_round, rank=103, since=BOOKS_SINCE
        ),
    }


def _unit_nano(rules: Rules, draft: Draft, register: Register | None, good: str) -> int | Verdict:
    """Return the cost in nano of one unit of a good at a price of 1 micro, or the rejection."""
    return Verdict.UNKNOWN_GOOD if register is None else register.unit_nano(rules, draft, good)


def _place(
    call: Call, register: Register | None, good: str, side: Side, order: GoodsOrder
) -> Verdict:
    draft, sender = call.draft, call.sender
    account = draft.get(account_key(sender), Account)
    if account is None:
        return Verdict.UNKNOWN_PARTY
    if register is None:
        return Verdict.UNKNOWN_GOOD
    key = orders_key(sender, register.name, good)
    stored = draft.get(key, GoodsOrders)
    if stored is not None and len(stored.orders) >= ORDERS_MAX:
        return Verdict.TOO_MANY_ORDERS
    unit_nano = register.unit_nano(call.rules, draft, good)
    if isinstance(unit_nano, Verdict):
        return unit_nano
    placed = GoodsOrders(side, unit_nano, [order])
    if placed.held_nano and not account.can_hold(placed.held_nano):
        return Verdict.INSUFFICIENT_FUNDS
    if side == Side.OFFER:
        verdict = register.lock(call.rules, draft, sender, good, order.quantity)
        if verdict != Verdict.ACCEPTED:
            return verdict
    if stored is not None and stored.side != side:
        return Verdict.OTHER_SIDE
    if placed.held_nano:
        draft.post(Leg(account_key(sender), -placed.held_nano, placed.held_nano))
    write_orders(draft, key, placed, [*(stored.orders if stored is not None else []), order])
    return Verdict.ACCEPTED


def _cancel(call: Call, register: Register, good: str, nonce: int) -> bool:
    """Cancel one of the sender's orders; return False if there is none with this nonce."""
    key = orders_key(call.sender, register.name, good)
    stored = call.draft.get(key, GoodsOrders)
    cancelled = [order for order in stored.orders if order.nonce == nonce] if stored else []
    if stored is None or not cancelled:
        return False
    release_orders(call.rules, call.draft, register, key, replace(stored, orders=cancelled))
    left = [order for order in stored.orders if order.nonce != nonce]
    write_orders(call.draft, key, stored, left)
    return True
