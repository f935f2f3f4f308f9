"""Transaction types and state entries of the block auction."""

from gridpact.core.codec import Int64, Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model import Side
from gridpact.ledger.rules.genesis import Market

NO_PARENT = 0
"""Value of `parent_nonce` for a block without a parent; real nonces begin at 1."""


class BlockRules(Wire, frozen=True):
    """Genesis parameters of a block auction."""

    orders_per_slot: PositiveQuantity
    """Maximum number of a member's orders with the same first slot."""


def block_market(market: str, slot_length_s: int, orders_per_slot: int = 20) -> Market:
    """Return the definition of a block auction for a genesis file."""
    return Market(market, slot_length_s, "blocks", BlockRules(orders_per_slot))


class Quote(Wire, frozen=True):
    """A divisible order for one slot."""

    side: Side
    price_micro_per_kwh: Quantity
    """A buyer's maximum price before the network fee, or a seller's minimum price."""
    energy_wh: Quantity
    """Energy in this slot; 0 for no quote."""


NO_QUOTE = Quote(Side.BID, 0, 0)


class QuotesPayload(Wire, frozen=True):
    """Independent quotes for consecutive slots, one per slot."""

    quotes: list[Quote]


class BlockPayload(Wire, frozen=True):
    """A fill-or-kill order over consecutive slots."""

    side: Side
    price_micro_per_kwh: Quantity
    """Limit on the volume-weighted mean price, before the network fee."""
    energy_wh: list[Quantity]
    """Energy of each slot."""
    later_slots: Quantity
    """Maximum delay of its start, in slots."""
    parent_nonce: Natural
    """Nonce of the sender's linked block that must be accepted too; 0 for none."""


class PlacedQuotes(Wire, frozen=True):
    """Stored form of a member's quotes."""

    nonce: Natural
    quotes: list[Quote]


class PlacedBlock(Wire, frozen=True):
    """Stored form of a block order."""

    nonce: Natural
    block: BlockPayload


class PlacedOrders(Wire, frozen=True):
    """All orders of a member that begin in one slot, by nonce."""

    quotes: list[PlacedQuotes]
    blocks: list[PlacedBlock]


class AcceptedBlock(Wire, frozen=True):
    """A block that a proposal accepts."""

    block: Natural
    """Index among all blocks of the day, sorted by member and nonce."""
    later_slots: Natural
    """Delay of its start, in slots."""


class ProposalBody(Wire, frozen=True):
    """A proposed selection of blocks, from which replicas compute the clearing."""

    market: Name
    slot_start_s: Natural
    """Start of the first of the slots that clear jointly."""
    accepted: list[AcceptedBlock]
    """Accepted blocks, sorted by index."""


class BestProposal(Wire, frozen=True):
    """The proposal with the highest welfare so far."""

    gain_nano: Int64
    accepted: list[AcceptedBlock]


class SlotOutcome(Wire, frozen=True):
    """One slot's result of the day's clearing, stored until the slot reaches `cleared`."""

    orders: Natural
    trades: Natural
    """Number of members with a net purchase."""
    traded_wh: Natural
    turnover_nano: Int64
    price_micro_per_kwh: Int64
    """Clearing price; -1 if nothing is traded."""


class Position(Wire, frozen=True):
    """A member's net traded energy in a slot."""

    net_wh: Int64
    """Net energy sold; negative for a purchase."""
    wanted_wh: Natural
    """Net energy that the member would have bought if all its bids had been served.

    Metered consumption is settled relative to it, so bidding for more than is needed gains nothing.
    """


class BlockRun(Wire, frozen=True):
    """An accepted block, with the start that the clearing gave it."""

    side: Side
    later_slots: Natural
    """Delay of its start, in slots."""
    slots: Natural
    energy_wh: Natural


class BlockResults(Wire, frozen=True):
    """The result of a member's blocks with one first slot, in a real market.

    It is absent if the day was cleared without a proposal.
    """

    accepted: list[BlockRun]


def best_key(market: str, start_s: int) -> str:
    """Return the state key of the `BestProposal` of the batch that starts with this slot."""
    return f"proposal/{market}/{start_s}"


def outcome_key(market: str, start_s: int) -> str:
    """Return the state key of a slot's pending `SlotOutcome`."""
    return f"outcome/{market}/{start_s}"
