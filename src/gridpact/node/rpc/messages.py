"""The messages of a node's local API: requests with a number, and the answers to them.

Each is a frame with a MessagePack array. The socket belongs to whoever runs the node, so
nobody needs to show who it is; transactions are signed anyway.
"""

from __future__ import annotations

import asyncio
from typing import TypeVar

import msgspec

from gridpact.core.errors import GridpactError
from gridpact.node.runtime.frames import FrameError, frame, read_frame

MESSAGE_BYTES_MAX = 16 * 2**20


class LocalApiError(GridpactError):
    """A node that cannot be reached, or that could not answer."""


class _Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    number: int
    """Of the request."""


class Submit(_Message, frozen=True, tag=1):
    """Transactions, as (envelope, sealed payload)."""

    items: list[tuple[bytes, bytes]]


class Receipts(_Message, frozen=True, tag=2):
    """What became of these."""

    ids: list[bytes]


class Values(_Message, frozen=True, tag=3):
    """State values."""

    keys: list[str]


class Query(_Message, frozen=True, tag=4):
    """A state entry with its proof."""

    key: str


class Status(_Message, frozen=True, tag=5):
    """How is the node?"""


class WhoAcknowledged(_Message, frozen=True, tag=6):
    """Whose acknowledgements did the last decision of a settlement round wait for?"""

    market: str
    round: int


Request = Submit | Receipts | Values | Query | Status | WhoAcknowledged


class Verdicts(_Message, frozen=True, tag=11):
    """The verdict on each transaction when it was submitted."""

    verdicts: list[int]


class Outcomes(_Message, frozen=True, tag=12):
    """(verdict, postings hash) of each; None in place of the hash for one in no block."""

    outcomes: list[tuple[int, bytes | None]]


class Found(_Message, frozen=True, tag=13):
    """Canonical values; None where there is none."""

    values: list[bytes | None]


class Proved(_Message, frozen=True, tag=14):
    """Record, entry as (salt, value), and proof, each in canonical bytes."""

    record: bytes
    entry: tuple[bytes, bytes] | None
    proof: bytes


class NodeStatus(_Message, frozen=True, tag=15):
    """How a node is."""

    name: str
    engine: str
    genesis: bytes
    height: int
    """Of its ledger."""
    record: bytes
    """Hash of its last record."""
    market_root: bytes
    leader: str
    """Empty: none known, or the engine has none."""
    term: int
    waiting: int
    """Transactions that it has taken in and not answered."""


class Failed(_Message, frozen=True, tag=16):
    """No answer, and why."""

    where: str
    """What is wrong with the request; empty when nothing is."""
    text: str


class Acknowledged(_Message, frozen=True, tag=17):
    """Whom this node waited for when it led that decision."""

    name: str
    """Of this node."""
    height: int
    """Of its ledger."""
    validators: list[str]
    """By name, itself left out; empty: another one led, it was not the last round or it does not
    count, the node has started since, or its engine does not say."""


Answer = Verdicts | Outcomes | Found | Proved | NodeStatus | Failed | Acknowledged
Said = TypeVar("Said")
_encoder = msgspec.msgpack.Encoder()
REQUESTS: msgspec.msgpack.Decoder[Request] = msgspec.msgpack.Decoder(Request)
ANSWERS: msgspec.msgpack.Decoder[Answer] = msgspec.msgpack.Decoder(Answer)


def framed(message: _Message) -> bytes:
    """Return the frame of a message; FrameError when the other end would not take it."""
    return frame(_encoder.encode(message), MESSAGE_BYTES_MAX)


async def read(reader: asyncio.StreamReader, expected: msgspec.msgpack.Decoder[Said]) -> Said:
    """Wait for the next message.

    Args:
        expected: `REQUESTS` or `ANSWERS`.
    Raises:
        FrameError: it is too long, or none.
        asyncio.IncompleteReadError: the other end is gone.
    """
    data = await read_frame(reader, MESSAGE_BYTES_MAX)
    try:
        return expected.decode(data)
    except (msgspec.MsgspecError, UnicodeDecodeError) as error:
        raise FrameError(f"not a message of this protocol: {error}") from error
