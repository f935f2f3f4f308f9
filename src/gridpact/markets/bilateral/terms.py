"""Contract terms, which two members sign off the ledger and one of them submits.

The parties, energy and price appear only in private payloads and in the two members' state entries.
Either party can submit a signature until the gate of any of the contract's slots closes.
"""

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
    """Public part of a transaction that signs or terminates a contract."""

    market: Name
    first_start_s: Natural
    """Start of the contract's first slot, in Unix seconds."""
    submitted_ms: Natural


class ContractTerms(Wire, frozen=True):
    """The terms that both parties sign."""

    number: Natural
    """Contract number, new for these two parties; it tells otherwise identical contracts apart."""
    seller: Name
    buyer: Name
    price_micro_per_kwh: Quantity
    energy_wh: Annotated[list[Quantity], Meta(min_length=1)]
    """Energy of each slot, starting with the first."""


class SignedTerms(Wire, frozen=True):
    """Terms with the signature of the party that does not submit them."""

    terms: ContractTerms
    signature: Annotated[bytes, Meta(min_length=64, max_length=64)]
    """Ed25519 over `envelope.countersign_digest` of `contract_id` or `end_of`."""


class _Contract(Wire, frozen=True):
    market: Name
    first_start_s: Natural
    terms: ContractTerms


def contract_id(market: str, first_start_s: int, terms: ContractTerms) -> bytes:
    """Return the hash of all terms, which identifies the contract and is countersigned."""
    return tagged_hash(b"gridpact/contract/v1", encode(_Contract(market, first_start_s, terms)))


def end_of(contract: bytes) -> bytes:
    """Return the statement that the counterparty signs to terminate a contract with this id."""
    return tagged_hash(b"gridpact/contract-end/v1", contract)


class Deal(Wire, frozen=True):
    """One party's record of one slot of a contract."""

    contract: Hash
    """Id of the contract, as returned by `contract_id`."""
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
    """Deals in the order in which they took effect."""
    ended: list[Hash]
    """Ids of terminated contracts, kept so that their signatures cannot be replayed."""
    failed: list[Natural]
    """Trade numbers of the member's sales that were affected by a line fault."""
