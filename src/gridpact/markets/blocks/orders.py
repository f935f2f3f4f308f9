"""Placing and cancelling quotes and blocks while a day's slots are open.

Orders need no escrow: a purchase replaces energy that the grid would charge more for, a sale
replaces energy that it would pay less for, and the meters determine the settled volumes.
"""

from collections.abc import Callable, Sequence

from gridpact.core.model import Phase, SlotState, Verdict
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.admission import admit, is_metered
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.order_limits import read_limit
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
from gridpact.markets.blocks.totals import Totals, check_added, sum_block, sum_quotes
from gridpact.markets.requests.suggested_price import band_of

NOTHING_PLACED = PlacedOrders([], [])


def place_quotes(call: Call, body: PlaceOrder, payload: QuotesPayload) -> Verdict:
    """Place independent quotes for consecutive slots.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, PRICE_OUT_OF_BAND,
    TOO_MANY_ORDERS, METER_MISSING, MECHANISM_WRONG, ENERGY_MISSING if all slots are empty,
    SLOTS_APART, BEYOND_DEVICES, BEYOND_GRID_LIMIT.
    """

    def prices_fit(bands: Sequence[range]) -> bool:
        return all(
            quote.price_micro_per_kwh in band
            for quote, band in zip(payload.quotes, bands, strict=False)
            if quote.energy_wh
        )

    order = PlacedQuotes(call.envelope.nonce, payload.quotes)
    has_energy = any(quote.energy_wh for quote in payload.quotes)
    return _place(call, body, order, len(payload.quotes), prices_fit, has_energy=has_energy)


def place_block(call: Call, body: PlaceOrder, payload: BlockPayload) -> Verdict:
    """Place a fill-or-kill block over consecutive slots.

    Rejections: UNKNOWN_MARKET, UNKNOWN_SLOT, UNKNOWN_PARTY, GATE_CLOSED, PRICE_OUT_OF_BAND,
    TOO_MANY_ORDERS, METER_MISSING, MECHANISM_WRONG, ENERGY_MISSING if any slot is empty,
    SLOTS_APART, PARENT_MISSING, BEYOND_DEVICES, BEYOND_GRID_LIMIT.
    """

    def prices_fit(bands: Sequence[range]) -> bool:
        lowest = min((band.start for band in bands), default=0)
        highest = max((band.stop for band in bands), default=0)
        return all(bands) and (not bands or payload.price_micro_per_kwh in range(lowest, highest))

    order = PlacedBlock(call.envelope.nonce, payload)
    slots = len(payload.energy_wh) + payload.later_slots
    has_energy = bool(payload.energy_wh) and all(payload.energy_wh)
    return _place(call, body, order, slots, prices_fit, has_energy=has_energy)


def _place(
    call: Call,
    body: PlaceOrder,
    order: PlacedQuotes | PlacedBlock,
    slots: int,
    prices_fit: Callable[[Sequence[range]], bool],
    *,
    has_energy: bool,
) -> Verdict:
    """Validate an order, and store it with the sender's other orders for its first slot.

    `prices_fit` checks the prices against the slots' bands. `has_energy` is false if the order
    lacks energy where it needs some.
    """
    admitted = admit(call, body.market, body.slot_start_s)
    if isinstance(admitted, Verdict):
        return admitted
    market, slot, _ = admitted
    row = _open_row(call.draft, market, body.slot_start_s, slots)
    if not prices_fit([band_of(state.tariff) for state in row]):
        return Verdict.PRICE_OUT_OF_BAND
    key = position_key("placed", call.sender, body.market, body.slot_start_s)
    stored = call.draft.get(key, PlacedOrders) or NOTHING_PLACED
    rules = market.rules if isinstance(market.rules, BlockRules) else None
    if rules is not None and len(stored.quotes) + len(stored.blocks) >= rules.orders_per_slot:
        return Verdict.TOO_MANY_ORDERS
    if not is_metered(call, slot):
        return Verdict.METER_MISSING
    if rules is None:
        return Verdict.MECHANISM_WRONG
    if not has_energy:
        return Verdict.ENERGY_MISSING
    if len(row) < slots:
        return Verdict.SLOTS_APART
    if isinstance(order, PlacedQuotes):
        added = sum_quotes(market, body.slot_start_s, order.quotes)
        placed = PlacedOrders([*stored.quotes, order], stored.blocks)
    elif _has_parent(call, market, body.slot_start_s, order.block.parent_nonce):
        added = sum_block(market, body.slot_start_s, order.block)
        placed = PlacedOrders(stored.quotes, [*stored.blocks, order])
    else:
        return Verdict.PARENT_MISSING
    if any(read_limit(call.draft, market, call.sender, *slot_side) for slot_side in added):
        earlier = _sum_placed(call, market, body.slot_start_s)
        verdict = check_added(call.draft, market, call.sender, added, earlier)
        if verdict != Verdict.ACCEPTED:
            return verdict
    call.draft.put(key, placed)
    return Verdict.ACCEPTED


def _sum_placed(call: Call, market: Market, start_s: int) -> Totals:
    """Return the sums of the sender's orders in the auction to which a slot belongs."""
    totals = Totals()
    for at_s in opened_together(call.draft, market, start_s):
        key = position_key("placed", call.sender, market.market, at_s)
        stored = call.draft.get(key, PlacedOrders) or NOTHING_PLACED
        for entry in stored.quotes:
            totals.update(sum_quotes(market, at_s, entry.quotes))
        for placed in stored.blocks:
            totals.update(sum_block(market, at_s, placed.block))
    return totals


def _open_row(draft: Draft, market: Market, start_s: int, slots: int) -> list[SlotState]:
    """Return up to `slots` consecutive open slots from `start_s` that will clear jointly."""
    states: list[SlotState] = []
    while len(states) < slots:
        at_s = start_s + len(states) * market.slot_length_s
        slot = draft.get(slot_key(market.market, at_s), SlotState)
        if slot is None or slot.phase != Phase.OPEN:
            break
        if states and slot.opened_phase != states[0].opened_phase:
            break
        if draft.get(outcome_key(market.market, at_s), SlotOutcome) is not None:
            break
        states.append(slot)
    return states


def _has_parent(call: Call, market: Market, start_s: int, nonce: int) -> bool:
    """Return whether a block names no parent, or one that the sender placed in the same auction."""
    if nonce == NO_PARENT:
        return True
    for at_s in opened_together(call.draft, market, start_s):
        key = position_key("placed", call.sender, market.market, at_s)
        stored = call.draft.get(key, PlacedOrders) or NOTHING_PLACED
        if any(block.nonce == nonce for block in stored.blocks):
            return True
    return False


def list_order_nonces(call: Call, market: str, start_s: int) -> list[int]:
    """Return the nonces of the sender's orders that begin with a slot."""
    key = position_key("placed", call.sender, market, start_s)
    placed = call.draft.get(key, PlacedOrders) or NOTHING_PLACED
    return [order.nonce for order in placed.quotes] + [order.nonce for order in placed.blocks]


def cancel(call: Call, body: CancelOrder) -> bool:
    """Cancel an order by its first slot and nonce; return False if there is none.

    Orders of a day that has been cleared cannot be cancelled.
    """
    key = position_key("placed", call.sender, body.market, body.slot_start_s)
    stored = call.draft.get(key, PlacedOrders)
    cleared = call.draft.get(outcome_key(body.market, body.slot_start_s), SlotOutcome)
    if stored is None or cleared is not None:
        return False
    remaining = PlacedOrders(
        [order for order in stored.quotes if order.nonce != body.order_nonce],
        [order for order in stored.blocks if order.nonce != body.order_nonce],
    )
    if remaining == stored:
        return False
    call.draft.put_or_delete(key, None if remaining == NOTHING_PLACED else remaining)
    return True
