"""Blocks, and the messages that validators exchange outside the consensus protocol."""

from typing import Annotated

from msgspec import Meta

from gridpact.consensus.frames import PAYLOAD_MAX
from gridpact.core.codec import CodecError, Hash, Natural, Wire, decode, encode
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Proposal, Record

BLOCK_BYTES_MAX = PAYLOAD_MAX - 1024
"""Maximum size of a block's envelopes and payloads, so that the block fits one log entry."""
ITEM_BYTES = 16
"""Upper bound of the encoding overhead per transaction."""
Item = tuple[bytes, bytes]
"""(envelope, sealed payload)"""


class Block(Wire, frozen=True):
    """A proposal with all its payloads, which is everything needed to execute it."""

    height: Natural
    time_s: Natural
    parent: Hash
    items: list[Item]


class Point(Wire, frozen=True):
    """Ledger height and block hash. Log snapshots hold only this, as the ledger is durable."""

    height: Natural
    record: Hash


class ForwardedTransactions(Wire, frozen=True):
    """Transactions forwarded to the leader's mempool."""

    items: list[Item]


class ReadIndexRequest(Wire, frozen=True):
    """Request for the height that a linearizable read must wait for."""

    token: Natural


class ReadIndexResponse(Wire, frozen=True):
    """Response to `ReadIndexRequest`."""

    token: Natural
    height: Natural


class BlocksRequest(Wire, frozen=True):
    """Request for the blocks from a height on; a large gap is answered with a snapshot."""

    first: Natural


class BlocksResponse(Wire, frozen=True):
    """Blocks in order of height; empty if the requested block is not available."""

    blocks: list[Block]


class SnapshotBegun(Wire, frozen=True):
    """Notice that a block request will be answered with a snapshot, which is not ready yet."""

    first: Natural
    """First height of the block request."""


class SnapshotChunk(Wire, frozen=True):
    """One chunk of a snapshot file."""

    height: Natural
    part: Natural
    parts: Natural
    data: Annotated[bytes, Meta(max_length=2**22)]


class SnapshotChunkRequest(Wire, frozen=True):
    """Request for the next chunk of the snapshot at a height."""

    height: Natural
    part: Natural


class RecordsRequest(Wire, frozen=True):
    """Request for the records that authenticate a range of blocks."""

    first: Natural
    count: Natural


class RecordsResponse(Wire, frozen=True):
    """Records in order of height; empty if one of those requested is not available."""

    records: list[Record]


class ProofsRequest(Wire, frozen=True):
    """Request for the commit proofs of consecutive blocks."""

    first: Natural
    count: Natural


class ProofsResponse(Wire, frozen=True):
    """One commit proof per block, empty if it is not stored. The first one is self-contained."""

    proofs: list[bytes]


_KINDS: tuple[type[Wire], ...] = (
    ForwardedTransactions,
    ReadIndexRequest,
    ReadIndexResponse,
    BlocksRequest,
    BlocksResponse,
    SnapshotBegun,
    SnapshotChunk,
    SnapshotChunkRequest,
    RecordsRequest,
    RecordsResponse,
    ProofsRequest,
    ProofsResponse,
)


def encode_message(message: Wire) -> bytes:
    """Encode a message for a peer connection, prefixed with the index of its type."""
    return bytes([_KINDS.index(type(message))]) + encode(message)


def decode_message(data: bytes) -> Wire:
    """Decode a peer's message.

    Raises:
        CodecError: the type is unknown or the message is malformed.
    """
    if not data or data[0] >= len(_KINDS):
        raise CodecError("the message is empty or has an unknown type")
    return decode(_KINDS[data[0]], data[1:])


def proposal_of(block: Block) -> Proposal:
    """Return the proposal that the block's record commits to."""
    envelopes = [envelope for envelope, _ in block.items]
    return Proposal(FORMAT_VERSION, block.height, block.time_s, block.parent, envelopes)
