"""The orders of a day as the ledger holds them: which slots clear together, and what is in them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import SlotState
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group, slot_key
from gridpact.markets.blocks.clearing import Block, Day
from gridpact.markets.blocks.ladder import Ladder, SlotQuote
from gridpact.markets.blocks.terms import (
    NO_PARENT,
    PlacedBlock,
    PlacedOrders,
    PlacedQuotes,
)
from gridpact.markets.requests.suggested_price import band_of


class Book(NamedTuple):
    """A day with the names behind its orders."""

    day: Day
    quotes: list[list[tuple[str, SlotQuote]]]
    """Slot by slot with their owners, as the ladders have them."""
    senders: list[tuple[str, int]]
    """Owner and nonce of each block."""


def opened_together(draft: Draft, market: Market, start_s: int) -> range:
    """Return the starts of all slots that were opened with this one: they clear together."""
    opened = draft.require(slot_key(market.market, start_s), SlotState).opened_phase

    def is_one(at_s: int) -> bool:
        slot = draft.get(slot_key(market.market, at_s), SlotState)
        return slot is not None and slot.opened_phase == opened

    length_s = market.slot_length_s
    first_s, end_s = start_s, start_s + length_s
    while is_one(first_s - length_s):
        first_s -= length_s
    while is_one(end_s):
        end_s += length_s
    return range(first_s, end_s, length_s)


def book_of(draft: Draft, market: Market, starts: range) -> Book:
    """Return all orders of slots that clear together."""
    placed = {
        (owner_of(key), first): draft.require(key, PlacedOrders)
        for first, start_s in enumerate(starts)
        for key in draft.group(position_group("placed", market.market, start_s))
    }
    slots = [draft.require(slot_key(market.market, start_s), SlotState) for start_s in starts]
    return book_from(placed, [band_of(slot.tariff) for slot in slots])


def book_from(placed: Mapping[tuple[str, int], PlacedOrders], bands: Sequence[range]) -> Book:
    """Put the orders of a day in order, by member and nonce.

    A block whose parent was taken back is left out, since it can never be accepted. `placed` is by
    member and the slot in which orders begin.
    """
    quotes: list[list[tuple[str, SlotQuote]]] = [[] for _ in bands]
    blocks: list[Block] = []
    senders: list[tuple[str, int]] = []
    places: dict[tuple[str, int], int | None] = {}
    rows: list[tuple[str, int, int, PlacedQuotes | PlacedBlock]] = []
    for (owner, first), orders in placed.items():
        rows += [(owner, one.nonce, first, one) for one in orders.quotes]
        rows += [(owner, one.nonce, first, one) for one in orders.blocks]
    for owner, nonce, first, order in sorted(rows, key=lambda row: row[:2]):
        if isinstance(order, PlacedQuotes):
            for slot, quote in enumerate(order.quotes, first):
                if quote.energy_wh:
                    row = quote.side, quote.price_micro_per_kwh, quote.energy_wh
                    quotes[slot].append((owner, row))
            continue
        sent = order.block
        places[owner, NO_PARENT] = None
        if (owner, sent.parent_nonce) in places:
            places[owner, nonce] = len(blocks)
            senders.append((owner, nonce))
            parent = places[owner, sent.parent_nonce]
            price = sent.price_micro_per_kwh
            blocks.append(Block(sent.side, price, first, sent.energy_wh, sent.later_slots, parent))
    ladders = [
        Ladder([quote for _, quote in slot], band) for slot, band in zip(quotes, bands, strict=True)
    ]
    return Book(Day(ladders, blocks), quotes, senders)
