"""Raft messages, log entries and their stateless validation.

Numbers are unsigned and sizes are bounded, so a peer cannot force unbounded allocation.
"""

from collections.abc import Callable
from typing import Annotated, Any

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import Configuration, is_usable
from gridpact.consensus.frames import PAYLOAD_MAX
from gridpact.core.codec import CodecError, decode

Number = Annotated[int, Meta(ge=0, le=2**62)]
ENTRIES_MAX = 64
"""Maximum number of entries in one message."""
BATCH_BYTES = 1 << 19
"""Maximum payload bytes in one message, unless the first entry alone is larger."""


class Entry(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """One log entry."""

    term: Number
    configuration: bool
    """Whether the payload is a `Configuration`.

    Otherwise it is a client's payload, or empty for the no-op that starts a term.
    """
    payload: Annotated[bytes, Meta(max_length=PAYLOAD_MAX)]


class _Message(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    term: Number


class Append(_Message, frozen=True, tag=1):
    """Raft's AppendEntries request. Without entries it is a heartbeat."""

    previous_index: Number
    previous_term: Number
    entries: Annotated[list[Entry], Meta(max_length=ENTRIES_MAX)]
    commit: Number
    question: Number
    """Heartbeat round. The reply echoes it, which confirms leadership for ReadIndex reads."""


class AppendReply(_Message, frozen=True, tag=2):
    """The response to `Append` or `InstallSnapshot`."""

    accepted: bool
    index: Number
    """The durable match index if accepted; else the next index to try, or 0 for a stale term."""
    question: Number


class VoteRequest(_Message, frozen=True, tag=3):
    """Raft's RequestVote for `term`."""

    last_index: Number
    last_term: Number
    trial: bool
    """Whether this is a pre-vote, which changes no state. Source: [ONGARO14], section 9.6."""
    asked_to: bool
    """Whether the election is part of a leadership transfer."""


class VoteReply(_Message, frozen=True, tag=4):
    """The response to `VoteRequest`. A granted pre-vote echoes the requested term."""

    granted: bool
    trial: bool


class InstallSnapshot(_Message, frozen=True, tag=5):
    """A snapshot for a follower that needs entries which the leader has compacted."""

    index: Number
    index_term: Number
    configuration: Configuration
    data: bytes
    question: Number


class TimeoutNow(_Message, frozen=True, tag=6):
    """Tells the target of a leadership transfer to start an election immediately."""


RaftMessage = Append | AppendReply | VoteRequest | VoteReply | InstallSnapshot | TimeoutNow


def _is_valid_position(index: int, term: int) -> bool:
    """Return whether an index and term are consistent: only index 0 has term 0."""
    return (index == 0) == (term == 0)


def _is_valid_append(message: Append) -> bool:
    """Return whether terms never decrease or exceed the leader's, and configurations are valid."""
    if not _is_valid_position(message.previous_index, message.previous_term):
        return False
    term = message.previous_term
    for entry in message.entries:
        if not max(1, term) <= entry.term:
            return False
        term = entry.term
        if entry.configuration:
            try:
                configuration = decode(Configuration, entry.payload)
            except CodecError:
                return False
            if not is_usable(configuration):
                return False
    return max(1, term) <= message.term


def _is_valid_vote_request(message: VoteRequest) -> bool:
    both = message.trial and message.asked_to
    valid_position = _is_valid_position(message.last_index, message.last_term)
    return valid_position and message.last_term < message.term and not both


def _is_valid_snapshot(message: InstallSnapshot) -> bool:
    valid_position = 1 <= message.index_term <= message.term and message.index >= 1
    return valid_position and is_usable(message.configuration)


_VALIDATORS: dict[type, Callable[[Any], bool]] = {
    Append: _is_valid_append,
    VoteRequest: _is_valid_vote_request,
    InstallSnapshot: _is_valid_snapshot,
    TimeoutNow: lambda message: message.term >= 1,
}


def is_well_formed(message: RaftMessage) -> bool:
    """Return whether a correct replica could have sent this message in some state."""
    check = _VALIDATORS.get(type(message))
    return check is None or check(message)
