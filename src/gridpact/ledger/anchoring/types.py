"""Transactions and state of anchoring. A chain is named by the hash of its genesis file."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Name, Natural, PositiveQuantity, PublicKey, Wire

Deposit = Annotated[int, Meta(ge=0, le=2**62)]


class ChainValidator(Wire, frozen=True):
    """A validator of a slave chain, as its decisions are checked."""

    name: Name
    weight: PositiveQuantity
    public_key: PublicKey


class RegisterChain(Wire, frozen=True):
    """Lets the sender anchor a chain from the next barrier on."""

    chain: Hash
    name: Name
    """For people."""
    engine: Name
    """The engine whose proofs of decisions count."""
    validators: list[ChainValidator]
    """Of the chain's genesis, by name. None: the sender's word is all there is."""
    deposit_nano: Deposit
    """Set aside from the sender's account, lost to the market fund when the chain forks."""
    submitted_ms: Natural


class AnchorBlocks(Wire, frozen=True):
    """Consecutive blocks of a slave chain, from the one after the last anchored."""

    chain: Hash
    after: Natural
    """Height of the last anchored block; 0 when there is none."""
    parent: Hash
    """Hash of its record, or of the genesis."""
    height: Natural
    """Of the last of these blocks."""
    record: Hash
    """Of that block. It names the record before it, and so on: it vouches for all of them."""


class AnchorPayload(Wire, frozen=True):
    """The evidence of an anchor."""

    records: list[Hash]
    """Hashes of all records, in order, by which an audit names a block that was rewritten."""
    header: bytes
    """Of the block after the last one, whose decision proves its record; empty without proofs."""
    proof: bytes


class ReportFork(Wire, frozen=True):
    """The sender shows a second record at an anchored height."""

    chain: Hash
    submitted_ms: Natural


class ForkPayload(Wire, frozen=True):
    """The evidence of a fork."""

    signed: bytes
    """Header of the block after it; of a chain without validators an envelope of its anchorer."""
    proof: bytes
    """Of the header's decision; empty for an envelope."""


class ReturnDeposit(Wire, frozen=True):
    """The sender asks its deposit back, and once more when a whole day has passed.

    Until then forks can be reported that cost it. The chain stays anchored.
    """

    chain: Hash


class SlaveChain(Wire, frozen=True):
    """A chain whose blocks are anchored here."""

    name: Name
    party: Name
    """The party that anchors it."""
    engine: Name
    validators: list[ChainValidator]
    deposit_nano: Natural
    free_on_day: Natural
    """Days since 1970, UTC, in market time; 0 while the deposit was not asked back."""
    height: Natural
    """Of the last anchored block; 0 before the first."""
    record: Hash
    """Of it; the genesis hash before the first."""
    fork_height: Natural
    """Height of its fork; 0: none."""
    fork_record: Annotated[bytes, Meta(max_length=32)]
    """The second record there."""


class Anchor(Wire, frozen=True):
    """The last block of an anchored range; the state key names its height."""

    after: Natural
    """Height of the last one anchored before."""
    record: Hash
