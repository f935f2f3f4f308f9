"""Messages of classic DPoS. Each block refers to its parent, so the blocks form a tree."""

from hashlib import sha256
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.frames import PAYLOAD_MAX
from gridpact.consensus.votes import Digest, Number, Payload

BLOCKS_MAX = 512
"""Maximum number of blocks in one message.

A lagging delegate gets all blocks above its last commit, so this must exceed the confirmation
depth, which is 300 among 150 delegates."""


class Block(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A block of a chain."""

    slot: Number
    """The slot number, which determines the proposer and increases along a chain."""
    height: Number
    parent: Digest
    """Digest of the parent; all zeros for the first block."""
    payload: Annotated[bytes, Meta(max_length=PAYLOAD_MAX)]
    """Empty if the block only adds a confirmation to its ancestors."""


def digest_of(block: Block) -> bytes:
    """Return the digest by which a child refers to this block."""
    return sha256(msgspec.msgpack.encode(block)).digest()


class Chain(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=1):
    """Blocks with their proposers' signatures. Each proposer signs with itself as receiver."""

    blocks: Annotated[list[tuple[Block, bytes]], Meta(min_length=1, max_length=BLOCKS_MAX)]


class Offer(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=2):
    """A pending payload, broadcast so that the next proposer can include it."""

    payload: Payload


class Question(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=3):
    """A catch-up request for the blocks above `height`, the sender's last committed height."""

    height: Number


PlainMessage = Chain | Offer | Question
