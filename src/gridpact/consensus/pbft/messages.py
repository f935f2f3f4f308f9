"""PBFT messages and certificates. View numbers only increase, and each view has one leader."""

from hashlib import sha256
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.frames import PAYLOAD_MAX
from gridpact.consensus.votes import Digest, Number, Signatures, Subject

AnyPayload = Annotated[bytes, Meta(max_length=PAYLOAD_MAX)]
"""A block, or b"" for a null request that only shows that the leader is alive."""


def digest_of(payload: bytes) -> bytes:
    """Return the block digest that votes refer to."""
    return sha256(payload).digest()


class Certificate(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A quorum of `Prepare` or of `Commit` signatures for one block in one view."""

    view: Number
    height: Number
    digest: Digest
    subject: Subject
    holder: str
    """The replica that collected the votes, and for which they were signed."""
    signatures: Signatures


class Proof(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A commit proof that can be verified from the genesis membership."""

    certificate: Certificate
    changes: list[Answer]
    """Preceding membership changes. The ledger omits those that an earlier proof contains."""


class HeightMessage(
    msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False
):
    """Base class of messages about one height in one view."""

    view: Number
    height: Number
    """The sequence number, counted from 1."""


class PrePrepare(HeightMessage, frozen=True, tag=1):
    """The leader's proposal of a block."""

    payload: AnyPayload


class Prepare(HeightMessage, frozen=True, tag=2):
    """A vote for the validated proposal, and a promise to vote for no other in this view."""

    digest: Digest
    subject: Subject


class Commit(HeightMessage, frozen=True, tag=3):
    """The sender holds a prepared certificate, which it will carry into later views."""

    digest: Digest
    subject: Subject


class ViewChange(HeightMessage, frozen=True, tag=4):
    """The sender stops voting in earlier views. `height` is its last committed height."""

    tip: Certificate | None
    """Commit certificate of that height; None at height 0."""
    locked: Certificate | None
    """The prepared certificate with the highest view for the next height, if any."""


class NewView(HeightMessage, frozen=True, tag=5):
    """Starts a view after the commit at `height`, justified by a quorum of view changes."""

    changes: Annotated[list[tuple[str, ViewChange, bytes]], Meta(max_length=VOTERS_MAX)]
    """Triples of (sender, view-change message, signature for the leader), sorted by sender."""


class Carried(HeightMessage, frozen=True, tag=6):
    """A block that the sender voted for, sent to a new leader that may have to re-propose it."""

    payload: AnyPayload


class Question(HeightMessage, frozen=True, tag=7):
    """A catch-up request for the block at `height`. `view` is the sender's current view."""

    waits: bool
    """Whether the sender has pending transactions."""


class Answer(HeightMessage, frozen=True, tag=8):
    """A catch-up response: a committed block with its commit certificate."""

    payload: AnyPayload
    certificate: Certificate


class Checkpoint(HeightMessage, frozen=True, tag=9):
    """A vote for the digest of the state at a height."""

    digest: Digest


class Summary(HeightMessage, frozen=True, tag=10):
    """State transfer: a stable checkpoint, for a replica that needs garbage-collected blocks."""

    data: bytes
    certificate: Certificate
    """Commit certificate of the block at this height."""
    holder: str
    signatures: Signatures
    """Signatures of a quorum of `Checkpoint` messages, signed for `holder`."""
    changes: list[Answer]
    """The membership changes from the requested height to this one, or a part of them, in order."""


PbftMessage = (
    PrePrepare
    | Prepare
    | Commit
    | ViewChange
    | NewView
    | Carried
    | Question
    | Answer
    | Checkpoint
    | Summary
)
