"""Terms of a contract, as two members sign them beside the ledger and one of them sends them.

Who deals with whom, how much and at what price is in payloads and in entries of these two members.
A signature counts until the gate of any slot of the contract closes, whoever of the two sends it.
"""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import (
    Hash,
    Name,
    Natural,
    PositiveQuantity,
    Quantity,
    Wire,
    encode,
    tagged_hash,
)
from gridpact.core.model import Side


class ContractBody(Wire, frozen=True):
    """What everybody sees of a contract, or of its end, when it is sent."""

    market: Name
    first_start_s: Natural
    """Of the contract's first slot."""
    submitted_ms: Natural


class ContractTerms(Wire, frozen=True):
    """What two members agree on."""

    number: Natural
    """Tells contracts apart whose other terms are the same; any that the two have not used."""
    seller: Name
    buyer: Name
    price_micro_per_kwh: Quantity
    energy_wh: Annotated[list[Quantity], Meta(min_length=1)]
    """Slot by slot, from the first one on."""


class SignedTerms(Wire, frozen=True):
    """Terms with the signature of the side that does not send them."""

    terms: ContractTerms
    signature: Annotated[bytes, Meta(min_length=64, max_length=64)]
    """Ed25519 over `envelope.countersign_digest` of `contract_id` or `end_of`."""


class _Contract(Wire, frozen=True):
    market: Name
    first_start_s: Natural
    terms: ContractTerms


def contract_id(market: str, first_start_s: int, terms: ContractTerms) -> bytes:
    """Name a contract by all that it says: what the other side signs."""
    return tagged_hash(b"gridpact/contract/v1", encode(_Contract(market, first_start_s, terms)))


def end_of(contract: bytes) -> bytes:
    """Return what the other side signs to end a contract, given its id."""
    return tagged_hash(b"gridpact/contract-end/v1", contract)


class Deal(Wire, frozen=True):
    """One slot of a contract, as one of its two sides holds it."""

    contract: Hash
    """`contract_id`."""
    phase: Natural
    """Number of the barrier at which the contract took effect."""
    submitted_ms: Natural
    side: Side
    counterparty: Name
    energy_wh: PositiveQuantity
    price_micro_per_kwh: Quantity
    escrow_nano: Natural


class SlotDeals(Wire, frozen=True):
    """A member's deals in a slot."""

    deals: list[Deal]
    """In the order in which they took effect."""
    ended: list[Hash]
    """Contracts that both sides took back: their signatures are worth nothing any more."""
    failed: list[Natural]
    """Numbers of the trades that the member sold and under which a line failed."""
