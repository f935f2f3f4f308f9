"""Placing and cancelling orders in an open slot, with their worst-case cost in escrow."""

from collections.abc import Iterable
from itertools import pairwise

from msgspec.structs import replace

from gridpact.core.model import Order, Side, SlotContracts, SlotOrders, SlotTariff, Verdict
from gridpact.core.units import money_nano
from gridpact.ledger.kernel import Draft, Leg, account_key
from gridpact.ledger.orderbook.rules import NO_BOOK, book_rules
from gridpact.ledger.rules.admission import Admission, admit, admit_each, is_metered
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.order_limits import read_limit
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.transactions import (
    CancelOrder,
    OrderBatchPayload,
    OrderPayload,
    PlaceOrder,
    PlaceOrderBatch,
)
from gridpact.markets.order_book.ledger.seal_deposits import cancel_seal, seals_of
from gridpact.markets.order_book.ledger.terms import Terms, terms_of

_ACCEPTED, _BID = Verdict.ACCEPTED, Side.BID
"""Aliases that avoid the slow enum attribute lookup for every order."""


def exposure_nano(order: OrderPayload | Order, tariff: SlotTariff, terms: Terms) -> int:
    """Return the worst-case cost of an order to its sender.

    A buyer pays at most its limit. A seller is paid at least its limit, the lowest price the second
    stage may use.
    """
    amount_nano = money_nano(order.limit_micro_per_kwh, order.energy_wh)
    return terms.exposure_nano(order.side, tariff, order.energy_wh, amount_nano)


def validate_order(order: OrderPayload, tariff: SlotTariff, terms: Terms) -> Verdict:
    """Validate an order's price and limit. Rejections: PRICE_OUT_OF_BAND, LIMIT_WRONG."""
    price, limit, band = order.price_micro_per_kwh, order.limit_micro_per_kwh, terms.band(tariff)
    if price not in band or limit not in band:
        return Verdict.PRICE_OUT_OF_BAND
    if (limit < price) if order.side == _BID else (limit > price):
        return Verdict.LIMIT_WRONG
    return _ACCEPTED


def open_order(nonce: int, order: OrderPayload, escrow_nano: int) -> Order:
    """Convert an order payload to its stored form."""
    return Order(
        nonce,
        order.side,
        order.price_micro_per_kwh,
        order.energy_wh,
        order.limit_micro_per_kwh,
        order.submitted_ms,
        escrow_nano,
    )


def place_order(call: Call, body: PlaceOrder, payload: OrderPayload) -> Verdict:
    """Add an open order.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, PRICE_OUT_OF_BAND,
    LIMIT_WRONG, TOO_MANY_ORDERS, INSUFFICIENT_FUNDS, METER_MISSING, SEALING_WRONG,
    MECHANISM_WRONG, BEYOND_DEVICES, BEYOND_GRID_LIMIT.
    """
    admitted = admit(call, body.market, body.slot_start_s)
    return _place(call, [(body.slot_start_s, admitted, payload)])


def place_order_batch(call: Call, body: PlaceOrderBatch, payload: OrderBatchPayload) -> Verdict:
    """Add one open order to each of several slots, either all or none.

    Each order has the transaction's nonce. The result is RANGE_WRONG unless the slots ascend and
    each has one order. Otherwise it is that of the first order that `order` would reject.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, RANGE_WRONG, GATE_CLOSED,
    PRICE_OUT_OF_BAND, LIMIT_WRONG, TOO_MANY_ORDERS, INSUFFICIENT_FUNDS, METER_MISSING,
    SEALING_WRONG, MECHANISM_WRONG, BEYOND_DEVICES, BEYOND_GRID_LIMIT.
    """
    starts_s = body.slot_starts_s
    # Within a slot, sender and nonce identify an order, so no slot may appear twice.
    is_ascending = all(earlier < later for earlier, later in pairwise(starts_s))
    if not is_ascending or len(starts_s) != len(payload.orders):
        return Verdict.RANGE_WRONG
    admissions = admit_each(call, body.market, starts_s)
    return _place(call, zip(starts_s, admissions, payload.orders, strict=True))


def _place(call: Call, new: Iterable[tuple[int, Admission | Verdict, OrderPayload]]) -> Verdict:
    """Add orders to distinct slots of one market, with a single posting for their escrow."""
    draft, sender = call.draft, call.sender
    writes: dict[str, SlotOrders] = {}
    total_nano = 0
    has_meter: dict[tuple[int, str], bool] = {}
    for start_s, admitted, payload in new:
        if not isinstance(admitted, Admission):
            return admitted
        market, slot, account = admitted
        # The slots of a day that opened together have the same meters.
        opening = (slot.opened_phase, slot.tariff.billing_day)
        if opening not in has_meter:
            has_meter[opening] = is_metered(call, slot)
        terms = terms_of(market)
        rules = book_rules(market)
        verdict = validate_order(payload, slot.tariff, terms)
        if verdict != _ACCEPTED:
            return verdict
        key = position_key("orders", sender, market.market, start_s)
        stored = draft.get(key, SlotOrders)
        orders = stored.orders if stored is not None else []
        if len(orders) >= rules.orders_per_slot:
            return Verdict.TOO_MANY_ORDERS
        escrow_nano = exposure_nano(payload, slot.tariff, terms)
        total_nano += escrow_nano
        if not account.can_hold(total_nano):
            return Verdict.INSUFFICIENT_FUNDS
        if not has_meter[opening]:
            return Verdict.METER_MISSING
        if rules.sealed_deposit_nano:
            return Verdict.SEALING_WRONG
        if rules is NO_BOOK:
            return Verdict.MECHANISM_WRONG
        side = payload.side
        if limit := read_limit(draft, market, sender, start_s, side):
            total_wh = sum_contracts_wh(draft, sender, market.market, start_s, side)
            total_wh += sum(order.energy_wh for order in orders if order.side == side)
            if total_wh + payload.energy_wh > limit.energy_wh:
                return limit.verdict
        writes[key] = SlotOrders([*orders, open_order(call.envelope.nonce, payload, escrow_nano)])
    draft.post(Leg(account_key(sender), -total_nano, total_nano))
    for key, value in writes.items():
        draft.put(key, value)
    return _ACCEPTED


def sum_contracts_wh(state: StateReader, member: str, market: str, start_s: int, side: Side) -> int:
    """Return the energy that a member has sold or bought at the earlier gates of a slot."""
    stored = state.get(position_key("contracts", member, market, start_s), SlotContracts)
    return sum(c.energy_wh for c in stored.contracts if c.side == side) if stored else 0


def cut_to_limits(
    draft: Draft, market: Market, member: str, start_s: int, orders: list[Order]
) -> list[Order]:
    """Return a member's orders within its limits, cutting the latest first.

    An order can exceed them if it was sealed, or if it is older than the limit. Rejecting a sealed
    order when it is revealed would cost its sender the deposit.
    """
    room_wh = {
        side: limit.energy_wh - sum_contracts_wh(draft, member, market.market, start_s, side)
        for side in {order.side for order in orders}
        if (limit := read_limit(draft, market, member, start_s, side))
    }
    if not room_wh:
        return orders
    kept = []
    for order in orders:
        energy_wh = min(order.energy_wh, room_wh.get(order.side, order.energy_wh))
        if energy_wh > 0:
            kept.append(replace(order, energy_wh=energy_wh))
            if order.side in room_wh:
                room_wh[order.side] -= energy_wh
    return kept


def list_order_nonces(call: Call, market: str, start_s: int) -> list[int]:
    """Return the nonces of the sender's open and sealed orders in a slot."""
    stored = call.draft.get(position_key("orders", call.sender, market, start_s), SlotOrders)
    nonces = [order.nonce for order in stored.orders] if stored else []
    return nonces + [seal.nonce for seal in seals_of(call, market, start_s)]


def cancel(call: Call, body: CancelOrder) -> bool:
    """Cancel an open or sealed order and release its escrow; return False if there is none."""
    if cancel_seal(call, body):
        return True
    key = position_key("orders", call.sender, body.market, body.slot_start_s)
    stored = call.draft.get(key, SlotOrders)
    orders = stored.orders if stored is not None else []
    cancelled = [order for order in orders if order.nonce == body.order_nonce]
    if not cancelled:
        return False
    escrow = cancelled[0].escrow_nano
    call.draft.post(Leg(account_key(call.sender), escrow, -escrow))
    remaining = [order for order in orders if order.nonce != body.order_nonce]
    call.draft.put_or_delete(key, SlotOrders(remaining) if remaining else None)
    return True
