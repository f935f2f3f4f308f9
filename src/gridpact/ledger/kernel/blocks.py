"""Block proposals, records of executed blocks, and their hashes.

Consensus commits a `Proposal` before it is executed. Execution yields a `Record`, whose hash the
next proposal contains, so committing height H+1 certifies the record of height H.
"""

from functools import lru_cache
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import (
    CodecError,
    Hash,
    Name,
    Natural,
    Wire,
    decode,
    encode,
    encode_small,
    sha256,
    tagged_hash,
)
from gridpact.ledger.kernel.trees import root_over
from gridpact.ledger.kernel.versions import version_problem

FORMAT_VERSION = 1
ZERO_HASH = bytes(32)


class Proposal(Wire, frozen=True):
    """An unexecuted block; the consensus engine treats its transactions as opaque bytes."""

    version: Natural
    height: Natural
    """1 for the first block."""
    time_s: Natural
    """Header time in Unix seconds; 0 in simulations. It can delay a phase but not alter it."""
    parent: Hash
    """Hash of the previous record; the genesis hash at height 1."""
    transactions: list[bytes]
    """Encoded envelopes in execution order."""


class Receipt(Wire, frozen=True):
    """The result of executing one transaction."""

    transaction: Hash
    verdict: Natural
    postings_hash: Annotated[bytes, Meta(max_length=32)]
    """Commitment to the transaction's postings; empty if it moved no money."""


class Record(Wire, frozen=True):
    """The header of an executed block. `verify --root` takes its hash."""

    version: Natural
    genesis: Hash
    height: Natural
    time_s: Natural
    parent: Hash
    proposal: Hash
    transactions: Natural
    """Number of transactions. Inclusion proofs need it, as an RFC 6962 root does not reveal it."""
    transactions_root: Hash
    payloads_root: Hash
    receipts_root: Hash
    market_root: Hash
    engine_root: Hash
    validators: Hash
    """Id of the validator set that committed the block."""
    engine: Name
    state_root: Hash
    """sha256(market_root || engine_root)."""


class Header(Wire, frozen=True):
    """The block fields that validators sign; a subset of the fields of `Record`."""

    version: Natural
    height: Natural
    time_s: Natural
    parent: Hash
    """Hash of the previous record, so a signature attests to the previous block's execution."""
    transactions: Natural
    transactions_root: Hash


class ValidatorSet(Wire, frozen=True):
    """Validators and their voting weights."""

    validators: list[tuple[str, int]]
    """Pairs of party id and voting weight, sorted by id."""


class EngineState(Wire, frozen=True):
    """Consensus engine state. It differs between engines, so the market root excludes it."""

    engine: Name
    height: Natural
    epoch: Natural
    validators: list[tuple[str, int]]
    """Pairs of party id and voting weight, sorted by id."""


def proposal_hash(proposal: Proposal) -> bytes:
    """Hash the value that a consensus protocol agrees on."""
    return tagged_hash(b"gridpact/proposal/v1", encode(proposal))


def header_of(block: Proposal | Record) -> Header:
    """Return the header that validators sign for a block."""
    if isinstance(block, Record):
        count, root = block.transactions, block.transactions_root
    else:
        count, root = len(block.transactions), transactions_root(block.transactions)
    return Header(block.version, block.height, block.time_s, block.parent, count, root)


def header_hash(header: Header) -> bytes:
    """Return the digest that the signatures of a commit cover."""
    return tagged_hash(b"gridpact/header/v1", encode(header))


class _Head(msgspec.Struct, array_like=True):
    """The prefix shared by all record versions; decoding skips the remaining fields."""

    version: int


def read_record(data: bytes, writer: str = "") -> Record:
    """Decode a record from its canonical bytes.

    Args:
        writer: gridpact version that wrote the record, if known.

    Raises:
        CodecError: the bytes are not a record, or its version is unsupported.
    """
    try:
        head = msgspec.msgpack.decode(data, type=_Head)
    except (msgspec.MsgspecError, RecursionError) as error:
        raise CodecError(f"not a Record: {error}") from error
    if problem := version_problem("block version", head.version, [FORMAT_VERSION], writer):
        raise CodecError(problem)
    return decode(Record, data)


def record_hash(record: Record) -> bytes:
    """Return the block hash, which is the trust anchor of every proof."""
    return tagged_hash(b"gridpact/record/v1", encode(record))


def engine_root(state: EngineState) -> bytes:
    """Hash the state of the engine."""
    return tagged_hash(b"gridpact/engine/v1", encode(state))


def validators_id(state: EngineState) -> bytes:
    """Hash the validator set with its weights."""
    return tagged_hash(b"gridpact/validators/v1", encode(ValidatorSet(state.validators)))


def state_root(market_root: bytes, engine: bytes) -> bytes:
    """Combine the market root and the engine root into the state root."""
    return sha256(market_root + engine)


def transactions_root(transactions: list[bytes]) -> bytes:
    """Compute the RFC 6962 root over the envelopes of a block."""
    return _last_root(tuple(transactions))


_last_root = lru_cache(maxsize=1)(root_over)
"""`root_over` with its last result cached: a validator needs it for its vote and for the record."""


def payloads_root(payload_hashes: list[bytes]) -> bytes:
    """Compute the Merkle root over the envelopes' payload hashes, including empty ones."""
    return root_over(payload_hashes)


def receipts_root(receipts: list[Receipt]) -> bytes:
    """Compute the root over the receipts of a block."""
    return root_over(map(encode_small, receipts))
