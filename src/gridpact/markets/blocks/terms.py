"""Orders, proposals and positions of the market `blocks`, as they are sent and kept."""

from __future__ import annotations

from gridpact.core.codec import Int64, Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Side
from gridpact.ledger.rules.genesis import Market

NO_PARENT = 0
"""Nonces begin at 1."""


class BlockRules(Wire, frozen=True):
    """What a genesis file fixes about such a market."""

    orders_per_slot: PositiveQuantity
    """Most orders of one member that begin in the same slot."""


def block_market(market: str, slot_length_s: int, orders_per_slot: int = 20) -> Market:
    """Return a market of blocks, for a genesis file."""
    return Market(market, slot_length_s, "blocks", BlockRules(orders_per_slot))


class Quote(Wire, frozen=True):
    """Energy of one slot at a price; any part of it may trade."""

    side: Side
    price_micro_per_kwh: Quantity
    """The most that a buyer pays before the network fee, or the least that a seller takes."""
    energy_wh: Quantity
    """0: nothing in this slot."""


class QuotesPayload(Wire, frozen=True):
    """One quote for each slot of a row, each by itself."""

    quotes: list[Quote]


class BlockPayload(Wire, frozen=True):
    """Energy of several slots that trades whole or not at all."""

    side: Side
    price_micro_per_kwh: Quantity
    """Limit of the mean price over its energy, as of a quote."""
    energy_wh: list[Quantity]
    """Slot by slot."""
    later_slots: Quantity
    """How many slots later it may begin at most."""
    parent_nonce: Natural
    """Another block of the sender, without which this one is not accepted; 0 for none."""


class PlacedQuotes(Wire, frozen=True):
    """Quotes as the state holds them."""

    nonce: Natural
    quotes: list[Quote]


class PlacedBlock(Wire, frozen=True):
    """A block as the state holds it."""

    nonce: Natural
    block: BlockPayload


class PlacedOrders(Wire, frozen=True):
    """All orders of a member that begin in one slot, by nonce."""

    quotes: list[PlacedQuotes]
    blocks: list[PlacedBlock]


class Accepted(Wire, frozen=True):
    """A block that a proposal accepts."""

    block: Natural
    """Its place among all blocks of the day, by member and nonce."""
    later_slots: Natural
    """How many slots after its first one it begins."""


class ProposalBody(Wire, frozen=True):
    """Which blocks to accept; replicas compute all else."""

    market: Name
    slot_start_s: Natural
    """First of the slots that clear together."""
    accepted: list[Accepted]
    """By place."""


class BestProposal(Wire, frozen=True):
    """The proposal with the largest gain so far."""

    gain_nano: Int64
    accepted: list[Accepted]


class SlotOutcome(Wire, frozen=True):
    """What the clearing of a day came to in one of its slots, until the slot is `cleared` too."""

    orders: Natural
    trades: Natural
    """Members that buy."""
    traded_wh: Natural
    turnover_nano: Int64
    price_micro_per_kwh: Int64
    """-1 where nothing is traded."""


class Position(Wire, frozen=True):
    """What a member has bought or sold in a slot."""

    net_wh: Int64
    """+ sold, - bought."""
    wanted_wh: Natural
    """What it would have bought if all of its quotes had been served. What meters saw counts in
    proportion to it, so asking for more than is needed gains nothing."""


def best_key(market: str, start_s: int) -> str:
    """BestProposal of the slots that were opened together with this one, the first of them."""
    return f"proposal/{market}/{start_s}"


def outcome_key(market: str, start_s: int) -> str:
    """SlotOutcome of a slot that waits for its phase `cleared`."""
    return f"outcome/{market}/{start_s}"
