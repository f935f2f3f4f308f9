"""Messages of a node's local RPC API: numbered requests and their responses.

Each message is a frame with a MessagePack array. Only the user that runs the node can open the
socket, and transactions are signed, so there is no further authentication.
"""

import asyncio

import msgspec

from gridpact.core.errors import GridpactError
from gridpact.node.privacy.erasure import Forgotten
from gridpact.node.runtime.frames import FrameError, frame, read_frame

MESSAGE_BYTES_MAX = 16 * 2**20


class LocalApiError(GridpactError):
    """A node is unreachable or could not serve a request."""


class _Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    number: int
    """Request id, which the response repeats."""


class Submit(_Message, frozen=True, tag=1):
    """Request to submit transactions, each as (envelope, sealed payload)."""

    items: list[tuple[bytes, bytes]]


class Receipts(_Message, frozen=True, tag=2):
    """Request for the outcomes of transactions."""

    ids: list[bytes]


class Values(_Message, frozen=True, tag=3):
    """Request for state values."""

    keys: list[str]


class LocalValues(_Message, frozen=True, tag=21):
    """Request for state values as of the node's last block, which may not be the network's last."""

    keys: list[str]


class Query(_Message, frozen=True, tag=4):
    """Request for a state entry with its proof."""

    key: str


class Status(_Message, frozen=True, tag=5):
    """Request for the node's status."""


class AcknowledgersRequest(_Message, frozen=True, tag=6):
    """Request for the validators that acknowledged the block that ended a settlement round."""

    market: str
    round: int


class NextBlock(_Message, frozen=True, tag=7):
    """Request for the node's status as soon as its ledger is higher than `height`."""

    height: int


class Erase(_Message, frozen=True, tag=8):
    """Request that an embedded node erase the data of a member whose account is closed."""

    participant: str


class Peers(_Message, frozen=True, tag=9):
    """Request for the node's connections to other validators."""


class Monitoring(_Message, frozen=True, tag=10):
    """Request for a validator's `NodeState`."""


Request = (
    Submit
    | Receipts
    | Values
    | LocalValues
    | Query
    | Status
    | AcknowledgersRequest
    | NextBlock
    | Erase
    | Peers
    | Monitoring
)


class Verdicts(_Message, frozen=True, tag=11):
    """The admission verdict of each submitted transaction."""

    verdicts: list[int]


class Outcomes(_Message, frozen=True, tag=12):
    """(verdict, postings hash) per transaction; the hash is None if it is in no block."""

    outcomes: list[tuple[int, bytes | None]]


class StateValues(_Message, frozen=True, tag=13):
    """Canonically encoded state values; None for an absent key."""

    values: list[bytes | None]


class StateProof(_Message, frozen=True, tag=14):
    """Record, entry as (salt, value), and proof, each in canonical bytes."""

    record: bytes
    entry: tuple[bytes, bytes] | None
    proof: bytes


class NodeStatus(_Message, frozen=True, tag=15):
    """Status of a node."""

    name: str
    engine: str
    genesis: bytes
    height: int
    """Height of the node's ledger."""
    record: bytes
    """Hash of the last block."""
    market_root: bytes
    leader: str
    """Name of the leader; empty if it is unknown or the engine has none."""
    term: int
    waiting: int
    """Number of admitted transactions that are still pending."""


class Failure(_Message, frozen=True, tag=16):
    """Error response."""

    where: str
    """The invalid part of the request; empty if the request is not at fault."""
    text: str


class Acknowledgements(_Message, frozen=True, tag=17):
    """Response to `AcknowledgersRequest`: the followers in the commit quorum, if this node led."""

    name: str
    """Name of the responding node."""
    height: int
    """Height of its ledger."""
    validators: list[str]
    """Validator names, excluding this node. Empty if another node led, the round is not the latest
    or does not count, the node has restarted since, or its engine does not report them."""


class Erasure(_Message, frozen=True, tag=18):
    """The report of an erasure."""

    report: Forgotten


class PeerStatus(_Message, frozen=True, tag=19):
    """A node's view of its network."""

    name: str
    leader: str
    is_well: bool
    """Whether the node can commit transactions now."""
    connected: list[str]
    """Names of the peers to which it has a connection."""


class NodeState(_Message, frozen=True, tag=20):
    """The facts for monitoring that only a running validator knows."""

    is_well: bool = True
    has_quorum: bool = True
    stalled_s: int = 0
    """Time for which one request has waited without any new block."""
    is_rolled_back: bool = False
    double_signers: tuple[str, ...] = ()
    copies: tuple[str, ...] = ()
    """Validators that run twice."""
    non_voters: tuple[str, ...] = ()
    """Validators that report that they cannot vote, including this one."""
    is_behind: bool = False
    """Whether it stays behind its peers without receiving a block."""
    voters: tuple[str, ...] = ()
    """The validators that vote on the next block, which some engines choose themselves."""
    bans: tuple[tuple[str, int], ...] = ()
    """Each voter that may not propose, with the number of proposer elections that it misses."""
    height: int = 0
    """Height of its ledger."""
    senders: tuple[str, ...] = ()
    """The parties whose next transaction it has admitted, and not committed yet."""


Answer = (
    PeerStatus
    | NodeState
    | Erasure
    | Verdicts
    | Outcomes
    | StateValues
    | StateProof
    | NodeStatus
    | Failure
    | Acknowledgements
)
_encoder = msgspec.msgpack.Encoder()
REQUESTS: msgspec.msgpack.Decoder[Request] = msgspec.msgpack.Decoder(Request)
ANSWERS: msgspec.msgpack.Decoder[Answer] = msgspec.msgpack.Decoder(Answer)


def encode_frame(message: _Message) -> bytes:
    """Encode a message as a frame; raise FrameError if it exceeds the size limit."""
    return frame(_encoder.encode(message), MESSAGE_BYTES_MAX)


async def read[Said](reader: asyncio.StreamReader, expected: msgspec.msgpack.Decoder[Said]) -> Said:
    """Wait for the next message.

    Args:
        expected: `REQUESTS` or `ANSWERS`.

    Raises:
        FrameError: the frame is too long or not a valid message.
        asyncio.IncompleteReadError: the other end has disconnected.
    """
    data = await read_frame(reader, MESSAGE_BYTES_MAX)
    try:
        return expected.decode(data)
    except (msgspec.MsgspecError, UnicodeDecodeError) as error:
        raise FrameError(f"not a message of this protocol: {error}") from error
