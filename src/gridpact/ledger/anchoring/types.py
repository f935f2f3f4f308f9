"""Transactions and state entries of anchoring. A chain is identified by its genesis hash."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Name, Natural, PositiveQuantity, PublicKey, Wire

Deposit = Annotated[int, Meta(ge=0, le=2**62)]


class ChainValidator(Wire, frozen=True):
    """A child chain's validator, as needed to verify its commit proofs."""

    name: Name
    weight: PositiveQuantity
    public_key: PublicKey


class RegisterChain(Wire, frozen=True):
    """Lets the sender anchor a chain from the next barrier on."""

    chain: Hash
    name: Name
    """Human-readable name of the chain."""
    engine: Name
    """Consensus engine whose commit proofs are accepted."""
    validators: list[ChainValidator]
    """Genesis validators of the chain, sorted by name. If empty, anchors need no commit proof."""
    deposit_nano: Deposit
    """Deposit escrowed from the sender's account and forfeited to the market fund on a fork."""
    submitted_ms: Natural


class AnchorBlocks(Wire, frozen=True):
    """Anchors consecutive blocks of a child chain, starting after the last anchored one."""

    chain: Hash
    after: Natural
    """Height of the last anchored block; 0 when there is none."""
    parent: Hash
    """Hash of the last anchored block, or the genesis hash."""
    height: Natural
    """Height of the last block of the range."""
    record: Hash
    """Hash of the last block of the range, which commits to all earlier blocks."""


class AnchorPayload(Wire, frozen=True):
    """The evidence of an anchor."""

    records: list[Hash]
    """All block hashes of the range in order, so that an audit can locate a rewritten block."""
    header: bytes
    """Header of the next block, whose commit certifies the last hash; empty without proofs."""
    proof: bytes


class ReportFork(Wire, frozen=True):
    """Reports a conflicting block at an anchored height."""

    chain: Hash
    submitted_ms: Natural


class ForkPayload(Wire, frozen=True):
    """The evidence of a fork."""

    signed: bytes
    """Header of the following block or, for a chain without validators, an anchor envelope."""
    proof: bytes
    """Commit proof of the header; empty for an envelope."""


class ReturnDeposit(Wire, frozen=True):
    """Requests the deposit back; a second request after a whole day releases it.

    Until then a fork report can still forfeit it. The chain remains anchored.
    """

    chain: Hash


class SlaveChain(Wire, frozen=True):
    """A registered child chain."""

    name: Name
    party: Name
    """The party that anchors the chain."""
    engine: Name
    validators: list[ChainValidator]
    deposit_nano: Natural
    free_on_day: Natural
    """Day on which the deposit can be released, in UTC days since 1970; 0 unless requested."""
    height: Natural
    """Height of the last anchored block; 0 before the first anchor."""
    record: Hash
    """Hash of the last anchored block; the genesis hash before the first anchor."""
    fork_height: Natural
    """Height of a reported fork; 0 if there is none."""
    fork_record: Annotated[bytes, Meta(max_length=32)]
    """Hash of the conflicting block at the height of the fork."""


class Anchor(Wire, frozen=True):
    """The last block of an anchored range; its height is part of the state key."""

    after: Natural
    """Height of the previous anchor."""
    record: Hash
