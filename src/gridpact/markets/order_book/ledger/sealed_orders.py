"""Sealed-bid orders: committed while a slot is open and revealed after gate closure.

Nobody, including the operator, can read a sealed order before all orders are fixed. A sender that
does not reveal forfeits its deposit, which a market should set above the value of seeing the other
orders first.
"""

import msgspec

from gridpact.core.model import (
    BillLine,
    LineKind,
    Phase,
    Seal,
    SlotOrders,
    SlotSeals,
    SlotState,
    Verdict,
)
from gridpact.ledger.kernel import Account, Draft, Leg, account_key, owner_of
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.admission import admit, is_metered
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_group, position_key, slot_key
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.transactions import (
    OrderPayload,
    RevealOrder,
    SealOrder,
    order_commitment,
)
from gridpact.markets.order_book.ledger.orders import exposure_nano, open_order, validate_order
from gridpact.markets.order_book.ledger.seal_deposits import seals_of, store_seals
from gridpact.markets.order_book.ledger.terms import terms_of


def seal_order(call: Call, body: SealOrder, _: None) -> Verdict:
    """Add a sealed order and move the market's deposit for it into escrow.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, TOO_MANY_ORDERS,
    INSUFFICIENT_FUNDS, METER_MISSING, SEALING_WRONG.
    """
    admitted = admit(call, body.market, body.slot_start_s)
    if isinstance(admitted, Verdict):
        return admitted
    market, slot, account = admitted
    seals = seals_of(call, body.market, body.slot_start_s)
    rules = book_rules(market)
    resting = call.draft.get(
        position_key("orders", call.sender, body.market, body.slot_start_s), SlotOrders
    )
    if len(seals) + len(resting.orders if resting else []) >= rules.orders_per_slot:
        return Verdict.TOO_MANY_ORDERS
    deposit = rules.sealed_deposit_nano
    if not account.can_hold(deposit):
        return Verdict.INSUFFICIENT_FUNDS
    if not is_metered(call, slot):
        return Verdict.METER_MISSING
    if not deposit:
        return Verdict.SEALING_WRONG
    call.draft.post(Leg(account_key(call.sender), -deposit, deposit))
    seal = Seal(call.envelope.nonce, body.commitment, deposit)
    store_seals(call, body.market, body.slot_start_s, [*seals, seal])
    return Verdict.ACCEPTED


def reveal_order(call: Call, body: RevealOrder, payload: OrderPayload) -> Verdict:
    """Reveal a sealed order: release its deposit and escrow its worst-case cost.

    The order keeps the nonce, and with it the id, that it was sealed under.

    Rejections: UNKNOWN_SLOT, UNKNOWN_PARTY, PRICE_OUT_OF_BAND, LIMIT_WRONG, INSUFFICIENT_FUNDS,
    UNKNOWN_SEAL, SEAL_BROKEN, NOT_REVEALING.
    """
    slot = call.draft.get(slot_key(body.market, body.slot_start_s), SlotState)
    if slot is None:
        return Verdict.UNKNOWN_SLOT
    account = call.draft.get(account_key(call.sender), Account)
    if account is None:
        return Verdict.UNKNOWN_PARTY
    terms = terms_of(call.rules.markets[body.market])
    verdict = validate_order(payload, slot.tariff, terms)
    if verdict != Verdict.ACCEPTED:
        return verdict
    seals = seals_of(call, body.market, body.slot_start_s)
    sealed = next((seal for seal in seals if seal.nonce == body.order_nonce), None)
    escrow = exposure_nano(payload, slot.tariff, terms)
    released = sealed.deposit_nano if sealed is not None else 0
    if not account.can_hold(escrow - released):
        return Verdict.INSUFFICIENT_FUNDS
    if sealed is None:
        return Verdict.UNKNOWN_SEAL
    hashed = call.envelope.payload_hash
    commitment = order_commitment(call.sender, body.market, body.slot_start_s, hashed)
    if commitment != sealed.commitment:
        return Verdict.SEAL_BROKEN
    if slot.phase != Phase.CLOSED:
        return Verdict.NOT_REVEALING
    call.draft.post(Leg(account_key(call.sender), released - escrow, escrow - released))
    remaining = [seal for seal in seals if seal is not sealed]
    store_seals(call, body.market, body.slot_start_s, remaining)
    key = position_key("orders", call.sender, body.market, body.slot_start_s)
    stored = call.draft.get(key, SlotOrders)
    orders = [
        *(stored.orders if stored is not None else []),
        open_order(sealed.nonce, payload, escrow),
    ]
    call.draft.put(key, SlotOrders(sorted(orders, key=lambda order: order.nonce)))
    return Verdict.ACCEPTED


def end_revealing(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Forfeit the deposits of unrevealed orders to the market's fund.

    Returns:
        The slot in phase `revealed`.
    """
    postings = SlotPostings(draft, slot.tariff)
    keys = draft.group(position_group("seals", market.market, start_s))
    for key in sorted(keys, key=owner_of):
        seals = draft.require(key, SlotSeals).seals
        lines = [
            BillLine(
                start_s,
                LineKind.LOST_DEPOSIT,
                0,
                f"order/{seal.nonce}",
                0,
                0,
                -seal.deposit_nano,
            )
            for seal in seals
        ]
        postings.enter(owner_of(key), sum(seal.deposit_nano for seal in seals), lines)
        draft.delete(key)
    postings.close()
    return msgspec.structs.replace(slot, phase=Phase.REVEALED)
