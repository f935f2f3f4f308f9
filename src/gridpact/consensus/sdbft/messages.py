"""SDBFT messages. Each turn (round) has one leader and at most one block."""

import msgspec

from gridpact.consensus.votes import Digest, Number, Payload, Signatures, Subject


class _Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    height: Number
    """Height of the block concerned, counted from 1."""
    turn: Number


class Proposal(_Message, frozen=True, tag=1):
    """The leader's proposal of a block."""

    payload: Payload


class Approval(_Message, frozen=True, tag=2):
    """A delegate's vote for the proposal that it has validated."""

    digest: Digest
    subject: Subject


class Publication(_Message, frozen=True, tag=3):
    """Announces a commit with the approvals of a majority of the delegates."""

    digest: Digest
    subject: Subject
    approvals: Signatures


class LeaderChange(_Message, frozen=True, tag=4):
    """Calls for the next leader because this turn's block is invalid or missing."""


class Question(_Message, frozen=True, tag=5):
    """A catch-up request for the block at this height."""


class Answer(_Message, frozen=True, tag=6):
    """A catch-up response: a committed block with its approvals."""

    payload: Payload
    subject: Subject
    approvals: Signatures


class Summary(_Message, frozen=True, tag=7):
    """A snapshot, for a delegate that needs compacted blocks."""

    data: bytes


SdbftMessage = Proposal | Approval | Publication | LeaderChange | Question | Answer | Summary
