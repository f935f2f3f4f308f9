"""A day's order book on the ledger: the slots that clear jointly, and their orders."""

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
    """A day's orders with their owners."""

    day: Day
    quotes: list[list[tuple[str, SlotQuote]]]
    """Each slot's quotes with their owners, in the order of its `Ladder`."""
    senders: list[tuple[str, int]]
    """Owner and nonce of each block."""


def opened_together(draft: Draft, market: Market, start_s: int) -> range:
    """Return the starts of all slots that were opened with this one, which clear jointly."""
    opened = draft.require(slot_key(market.market, start_s), SlotState).opened_phase

    def is_same_batch(at_s: int) -> bool:
        slot = draft.get(slot_key(market.market, at_s), SlotState)
        return slot is not None and slot.opened_phase == opened

    length_s = market.slot_length_s
    first_s, end_s = start_s, start_s + length_s
    while is_same_batch(first_s - length_s):
        first_s -= length_s
    while is_same_batch(end_s):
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
    """Build a day's book, with the orders sorted by member and nonce.

    A block whose parent was cancelled is skipped, because it can never be accepted. The keys of
    `placed` are the member and the orders' first slot.
    """
    quotes: list[list[tuple[str, SlotQuote]]] = [[] for _ in bands]
    blocks: list[Block] = []
    senders: list[tuple[str, int]] = []
    indexes: dict[tuple[str, int], int | None] = {}
    rows: list[tuple[str, int, int, PlacedQuotes | PlacedBlock]] = []
    for (owner, first), orders in placed.items():
        rows += [(owner, entry.nonce, first, entry) for entry in orders.quotes]
        rows += [(owner, entry.nonce, first, entry) for entry in orders.blocks]
    for owner, nonce, first, order in sorted(rows, key=lambda row: row[:2]):
        if isinstance(order, PlacedQuotes):
            for slot, quote in enumerate(order.quotes, first):
                if quote.energy_wh:
                    row = quote.side, quote.price_micro_per_kwh, quote.energy_wh
                    quotes[slot].append((owner, row))
            continue
        sent = order.block
        indexes[owner, NO_PARENT] = None
        if (owner, sent.parent_nonce) in indexes:
            indexes[owner, nonce] = len(blocks)
            senders.append((owner, nonce))
            parent = indexes[owner, sent.parent_nonce]
            price = sent.price_micro_per_kwh
            blocks.append(Block(sent.side, price, first, sent.energy_wh, sent.later_slots, parent))
    ladders = [
        Ladder([quote for _, quote in slot], band) for slot, band in zip(quotes, bands, strict=True)
    ]
    return Book(Day(ladders, blocks), quotes, senders)
