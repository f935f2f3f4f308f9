"""Orders while the slots of a day are open.

Nothing is held for them: a purchase replaces energy that the grid would charge more for, a sale
energy that it would pay less for, and meters decide what either comes to.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from gridpact.core.model import Phase, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.admission import admit, is_metered
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.transactions import CancelOrder, PlaceOrder
from gridpact.markets.blocks.book import opened_together
from gridpact.markets.blocks.terms import (
    NO_PARENT,
    BlockPayload,
    BlockRules,
    PlacedBlock,
    PlacedOrders,
    PlacedQuotes,
    QuotesPayload,
    SlotOutcome,
    outcome_key,
)
from gridpact.markets.requests.suggested_price import band_of

NOTHING_PLACED = PlacedOrders([], [])


def place_quotes(call: Call, body: PlaceOrder, payload: QuotesPayload) -> Verdict:
    """Quote energy in a row of slots, in each by itself.

    Refusals: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, PRICE_OUT_OF_BAND,
    TOO_MANY_ORDERS, METER_MISSING, MECHANISM_WRONG, ENERGY_MISSING, SLOTS_APART.
    """

    def is_fair(bands: Sequence[range]) -> bool:
        return all(
            quote.price_micro_per_kwh in band
            for quote, band in zip(payload.quotes, bands, strict=False)
            if quote.energy_wh
        )

    order = PlacedQuotes(call.envelope.nonce, payload.quotes)
    some = any(quote.energy_wh for quote in payload.quotes)
    return _place(call, body, order, len(payload.quotes), is_fair, some=some)


def place_block(call: Call, body: PlaceOrder, payload: BlockPayload) -> Verdict:
    """Order energy of a row of slots, all of it or nothing.

    Refusals: those of quotes, PARENT_MISSING.
    """

    def is_fair(bands: Sequence[range]) -> bool:
        lowest = min((band.start for band in bands), default=0)
        highest = max((band.stop for band in bands), default=0)
        return all(bands) and (not bands or payload.price_micro_per_kwh in range(lowest, highest))

    order = PlacedBlock(call.envelope.nonce, payload)
    slots = len(payload.energy_wh) + payload.later_slots
    some = bool(payload.energy_wh) and all(payload.energy_wh)
    return _place(call, body, order, slots, is_fair, some=some)


def _place(
    call: Call,
    body: PlaceOrder,
    order: PlacedQuotes | PlacedBlock,
    slots: int,
    is_fair: Callable[[Sequence[range]], bool],
    *,
    some: bool,
) -> Verdict:
    """Judge an order and keep it with the others that begin in its first slot.

    `is_fair` tells whether prices fit the bands of its slots, `some` whether energy is where it
    must be.
    """
    admitted = admit(call, body.market, body.slot_start_s)
    if isinstance(admitted, Verdict):
        return admitted
    market, slot, _ = admitted
    row = _open_row(call.draft, market, body.slot_start_s, slots)
    if not is_fair([band_of(one.tariff) for one in row]):
        return Verdict.PRICE_OUT_OF_BAND
    key = position_key("placed", call.sender, body.market, body.slot_start_s)
    held = call.draft.get(key, PlacedOrders) or NOTHING_PLACED
    rules = market.rules if isinstance(market.rules, BlockRules) else None
    if rules is not None and len(held.quotes) + len(held.blocks) >= rules.orders_per_slot:
        return Verdict.TOO_MANY_ORDERS
    if not is_metered(call, slot):
        return Verdict.METER_MISSING
    if rules is None:
        return Verdict.MECHANISM_WRONG
    if not some:
        return Verdict.ENERGY_MISSING
    if len(row) < slots:
        return Verdict.SLOTS_APART
    if isinstance(order, PlacedQuotes):
        call.draft.put(key, PlacedOrders([*held.quotes, order], held.blocks))
        return Verdict.ACCEPTED
    if not _has_parent(call, market, body.slot_start_s, order.block.parent_nonce):
        return Verdict.PARENT_MISSING
    call.draft.put(key, PlacedOrders(held.quotes, [*held.blocks, order]))
    return Verdict.ACCEPTED


def _open_row(draft: Draft, market: Market, start_s: int, slots: int) -> list[SlotState]:
    """Return slots from this one on, as far as they are open, clear together, and not yet did."""
    found: list[SlotState] = []
    while len(found) < slots:
        at_s = start_s + len(found) * market.slot_length_s
        slot = draft.get(slot_key(market.market, at_s), SlotState)
        if slot is None or slot.phase != Phase.OPEN:
            break
        if found and slot.opened_phase != found[0].opened_phase:
            break
        if draft.get(outcome_key(market.market, at_s), SlotOutcome) is not None:
            break
        found.append(slot)
    return found


def _has_parent(call: Call, market: Market, start_s: int, nonce: int) -> bool:
    """Tell whether the sender has this block among the slots that clear together, or needs none."""
    if nonce == NO_PARENT:
        return True
    for at_s in opened_together(call.draft, market, start_s):
        key = position_key("placed", call.sender, market.market, at_s)
        held = call.draft.get(key, PlacedOrders) or NOTHING_PLACED
        if any(one.nonce == nonce for one in held.blocks):
            return True
    return False


def cancel(call: Call, body: CancelOrder) -> bool:
    """Take back an order, given the slot in which it begins; False when there is none.

    The day must not have been cleared.
    """
    key = position_key("placed", call.sender, body.market, body.slot_start_s)
    held = call.draft.get(key, PlacedOrders)
    cleared = call.draft.get(outcome_key(body.market, body.slot_start_s), SlotOutcome)
    if held is None or cleared is not None:
        return False
    left = PlacedOrders(
        [one for one in held.quotes if one.nonce != body.order_nonce],
        [one for one in held.blocks if one.nonce != body.order_nonce],
    )
    if left == held:
        return False
    call.draft.put_or_delete(key, None if left == NOTHING_PLACED else left)
    return True
