"""The messages of ABCI 2.0 (package `tendermint.abci` of CometBFT 0.38 to 0.40).

Field numbers follow the public interface definition. Unused fields are omitted, and decoding skips
them. A response has its request's number plus one; number 1 is `ResponseException`.
"""

from typing import Annotated

from gridpact.node.protobuf.codec import (
    Message,
    Unsigned,
    WireError,
    decode,
    encode,
    encode_bytes_field,
    fields_of,
)
from gridpact.node.protobuf.types import PublicKey, Timestamp

ACCEPT = 1
"""Result code for an accepted proposal, snapshot or chunk."""
REJECT_PROPOSAL = 2
ABORT = 2
"""Result code that aborts state sync."""
REJECT_SNAPSHOT = 3
REJECT_FORMAT = 4
RETRY_CHUNK = 3
REJECT_APPLIED = 5
DUPLICATE_VOTE = 1
"""Type of a `Misbehavior`."""


# Shared types


class ValidatorUpdate(Message, frozen=True):
    """A validator with its voting weight; 0 removes it."""

    pub_key: Annotated[PublicKey, 1] = PublicKey()
    power: Annotated[int, 2] = 0


class Snapshot(Message, frozen=True):
    """Description of a state sync snapshot."""

    height: Annotated[Unsigned, 1] = 0
    format: Annotated[Unsigned, 2] = 0
    chunks: Annotated[Unsigned, 3] = 0
    hash: Annotated[bytes, 4] = b""
    metadata: Annotated[bytes, 5] = b""


class ExecTxResult(Message, frozen=True):
    """Result of one transaction: its verdict and its postings hash."""

    code: Annotated[Unsigned, 1] = 0
    data: Annotated[bytes, 2] = b""


# Requests


class Echo(Message, frozen=True):
    """Echo message, used as both request and response."""

    message: Annotated[str, 1] = ""


class Empty(Message, frozen=True):
    """A request or response without fields."""


class RequestInitChain(Message, frozen=True):
    """Request sent when the application is at height 0."""

    time: Annotated[Timestamp, 1] = Timestamp()
    chain_id: Annotated[str, 2] = ""
    validators: Annotated[tuple[ValidatorUpdate, ...], 4] = ()
    app_state_bytes: Annotated[bytes, 5] = b""
    initial_height: Annotated[int, 6] = 0


class RequestQuery(Message, frozen=True):
    """Request to read the application's state."""

    data: Annotated[bytes, 1] = b""
    path: Annotated[str, 2] = ""
    height: Annotated[int, 3] = 0
    prove: Annotated[bool, 4] = False


class RequestCheckTx(Message, frozen=True):
    """Request to validate a transaction for the mempool."""

    tx: Annotated[bytes, 1] = b""
    type: Annotated[int, 2] = 0


class RequestOfferSnapshot(Message, frozen=True):
    """Offer of a snapshot for state sync."""

    snapshot: Annotated[Snapshot, 1] = Snapshot()
    app_hash: Annotated[bytes, 2] = b""


class RequestLoadSnapshotChunk(Message, frozen=True):
    """Request for a snapshot chunk on behalf of a peer."""

    height: Annotated[Unsigned, 1] = 0
    format: Annotated[Unsigned, 2] = 0
    chunk: Annotated[Unsigned, 3] = 0


class RequestApplySnapshotChunk(Message, frozen=True):
    """Request to apply a chunk of the accepted snapshot."""

    index: Annotated[Unsigned, 1] = 0
    chunk: Annotated[bytes, 2] = b""
    sender: Annotated[str, 3] = ""


class RequestPrepareProposal(Message, frozen=True):
    """Request to select the next block's transactions from the mempool."""

    max_tx_bytes: Annotated[int, 1] = 0
    txs: Annotated[tuple[bytes, ...], 2] = ()
    height: Annotated[int, 5] = 0
    time: Annotated[Timestamp, 6] = Timestamp()


class Validator(Message, frozen=True):
    """A validator, named by the first 20 bytes of its public key's SHA-256 hash."""

    address: Annotated[bytes, 1] = b""


class Misbehavior(Message, frozen=True):
    """An offence whose evidence CometBFT has verified."""

    type: Annotated[int, 1] = 0
    validator: Annotated[Validator, 2] = Validator()
    height: Annotated[int, 3] = 0


class RequestBlock(Message, frozen=True):
    """A block to validate (`ProcessProposal`) or to execute (`FinalizeBlock`)."""

    txs: Annotated[tuple[bytes, ...], 1] = ()
    hash: Annotated[bytes, 4] = b""
    height: Annotated[int, 5] = 0
    time: Annotated[Timestamp, 6] = Timestamp()
    misbehavior: Annotated[tuple[Misbehavior, ...], 3] = ()


class RequestVerifyVoteExtension(Message, frozen=True):
    """Request to verify another validator's vote extension."""

    height: Annotated[int, 3] = 0
    vote_extension: Annotated[bytes, 4] = b""


# Responses


class ResponseException(Message, frozen=True):
    """A fatal application error, which stops CometBFT."""

    error: Annotated[str, 1] = ""


class ResponseInfo(Message, frozen=True):
    """The application's version, last height and last app hash."""

    data: Annotated[str, 1] = ""
    version: Annotated[str, 2] = ""
    app_version: Annotated[Unsigned, 3] = 0
    last_block_height: Annotated[int, 4] = 0
    last_block_app_hash: Annotated[bytes, 5] = b""


class ResponseInitChain(Message, frozen=True):
    """The initial app hash and validators; an empty list accepts those of the request."""

    validators: Annotated[tuple[ValidatorUpdate, ...], 2] = ()
    app_hash: Annotated[bytes, 3] = b""


class ResponseQuery(Message, frozen=True):
    """Result of a query."""

    code: Annotated[Unsigned, 1] = 0
    log: Annotated[str, 3] = ""
    key: Annotated[bytes, 6] = b""
    value: Annotated[bytes, 7] = b""
    height: Annotated[int, 9] = 0


class ResponseCheckTx(Message, frozen=True):
    """Result of a mempool check; code 0 admits the transaction."""

    code: Annotated[Unsigned, 1] = 0
    log: Annotated[str, 3] = ""


class ResponseCommit(Message, frozen=True):
    """Response to `Commit`; blocks below `retain_height` may be pruned, and 0 retains all."""

    retain_height: Annotated[int, 3] = 0


class ResponseListSnapshots(Message, frozen=True):
    """The snapshots available to peers."""

    snapshots: Annotated[tuple[Snapshot, ...], 1] = ()


class ResponseResult(Message, frozen=True):
    """Result code for a proposal, a vote extension or a snapshot offer."""

    result: Annotated[int, 1] = 0


class ResponseLoadSnapshotChunk(Message, frozen=True):
    """The requested chunk; empty if it is not available."""

    chunk: Annotated[bytes, 1] = b""


class ResponseApplySnapshotChunk(Message, frozen=True):
    """Result of applying a chunk, with the chunks to refetch and the senders to reject."""

    result: Annotated[int, 1] = 0
    refetch_chunks: Annotated[tuple[Unsigned, ...], 2] = ()
    reject_senders: Annotated[tuple[str, ...], 3] = ()


class ResponsePrepareProposal(Message, frozen=True):
    """The transactions of the proposed block."""

    txs: Annotated[tuple[bytes, ...], 1] = ()


class ResponseFinalizeBlock(Message, frozen=True):
    """Transaction results, validator updates and app hash of an executed block."""

    tx_results: Annotated[tuple[ExecTxResult, ...], 2] = ()
    validator_updates: Annotated[tuple[ValidatorUpdate, ...], 3] = ()
    app_hash: Annotated[bytes, 5] = b""


ECHO, FLUSH, INFO, INIT_CHAIN, QUERY, CHECK_TX, COMMIT = 1, 2, 3, 5, 6, 8, 11
LIST_SNAPSHOTS, OFFER_SNAPSHOT, LOAD_SNAPSHOT_CHUNK, APPLY_SNAPSHOT_CHUNK = 12, 13, 14, 15
PREPARE_PROPOSAL, PROCESS_PROPOSAL, EXTEND_VOTE, VERIFY_VOTE_EXTENSION = 16, 17, 18, 19
FINALIZE_BLOCK = 20
EXCEPTION = 1
"""Message number of `ResponseException`."""

REQUESTS: dict[int, tuple[type[Message], type[Message]]] = {
    ECHO: (Echo, Echo),
    FLUSH: (Empty, Empty),
    INFO: (Empty, ResponseInfo),
    INIT_CHAIN: (RequestInitChain, ResponseInitChain),
    QUERY: (RequestQuery, ResponseQuery),
    CHECK_TX: (RequestCheckTx, ResponseCheckTx),
    COMMIT: (Empty, ResponseCommit),
    LIST_SNAPSHOTS: (Empty, ResponseListSnapshots),
    OFFER_SNAPSHOT: (RequestOfferSnapshot, ResponseResult),
    LOAD_SNAPSHOT_CHUNK: (RequestLoadSnapshotChunk, ResponseLoadSnapshotChunk),
    APPLY_SNAPSHOT_CHUNK: (RequestApplySnapshotChunk, ResponseApplySnapshotChunk),
    PREPARE_PROPOSAL: (RequestPrepareProposal, ResponsePrepareProposal),
    PROCESS_PROPOSAL: (RequestBlock, ResponseResult),
    EXTEND_VOTE: (Empty, Empty),
    VERIFY_VOTE_EXTENSION: (RequestVerifyVoteExtension, ResponseResult),
    FINALIZE_BLOCK: (RequestBlock, ResponseFinalizeBlock),
}
"""Request and response types, by message number."""


def read_request(data: bytes) -> tuple[int, Message]:
    """Decode a frame into the request's number and message.

    Raises:
        WireError: the frame is malformed or does not hold exactly one known request.
    """
    fields = [(number, raw) for number, _, raw in fields_of(data) if isinstance(raw, bytes)]
    if len(fields) != 1:
        raise WireError(f"an ABCI frame contains {len(fields)} messages; exactly one is expected")
    number, raw = fields[0]
    if number not in REQUESTS:
        raise WireError(f"an ABCI frame contains a request of the unknown type {number}")
    return number, decode(REQUESTS[number][0], raw)


def write_response(number: int, response: Message) -> bytes:
    """Encode the response to a request, without the length prefix."""
    return encode_bytes_field(number + 1, encode(response))


def write_exception(text: str) -> bytes:
    """Encode a `ResponseException`, without the length prefix."""
    return encode_bytes_field(EXCEPTION, encode(ResponseException(text)))
