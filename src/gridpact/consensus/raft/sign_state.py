"""What the records and messages of a Raft replica bind it to: one vote a term, and its log."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.raft.messages import (
    Append,
    AppendReply,
    InstallSnapshot,
    RaftMessage,
    TimeoutNow,
    VoteReply,
    VoteRequest,
)
from gridpact.consensus.raft.records import Entries, Vote, open_record, record_bytes

_Count = Annotated[int, Meta(ge=0)]


class RaftPosition(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """How far a replica has bound itself."""

    term: _Count = 0
    voted_for: str = ""
    """In this term; empty: nobody yet."""
    index: _Count = 0
    """Up to here the replica confirmed the log in this term."""
    highest: _Count = 0
    """The largest such index of any term; of a log that is read again, its last index."""


class RaftPromises:
    """See `Promises`."""

    none = RaftPosition()
    grammar: object = RaftMessage

    def passed(self, position: RaftPosition, records: Iterable[bytes]) -> RaftPosition:
        """See `Promises.passed`.

        Entries that are written in a term come from its leader, so the log of this term never
        becomes shorter than their end.
        """
        term, voted_for = position.term, position.voted_for
        index, highest = position.index, position.highest
        for data in records:
            record = open_record(data)
            if isinstance(record, Vote):
                index = index if record.term == term else 0
                term, voted_for = record.term, record.voted_for
            elif isinstance(record, Entries):
                index = record.first + len(record.entries) - 1
            else:
                index = max(index, record.index)
            highest = max(highest, index)
        return RaftPosition(term, voted_for, index, highest)

    def place(self, position: RaftPosition) -> tuple[int, int]:
        """See `Promises.place`."""
        return position.term, position.highest

    def breaks(self, held: RaftPosition, signed: RaftPosition, to: RaftPosition) -> str:
        """See `Promises.breaks`."""
        if to.term < held.term:
            return f"term {to.term} after term {held.term}"
        forgets = to.term == held.term and held.voted_for not in ("", to.voted_for)
        if forgets or _is_second_vote(signed, to.term, to.voted_for):
            return f"term {to.term}: not the vote that was given, but {to.voted_for!r}"
        return ""

    def lacks(self, held: RaftPosition, to: RaftPosition) -> bool:
        """See `Promises.lacks`. Entries of an earlier term may have been replaced since."""
        return to.term == held.term and to.highest < held.index

    def joined(self, held: RaftPosition, to: RaftPosition) -> RaftPosition:
        """See `Promises.joined`. The index begins again with each term."""
        if to.term < held.term:
            return held
        voted_for, index = to.voted_for, to.index
        if to.term == held.term:
            voted_for, index = held.voted_for or voted_for, max(held.index, index)
        return RaftPosition(to.term, voted_for, index, max(held.highest, index))

    def owed(self, log: RaftPosition, signed: RaftPosition) -> tuple[bytes, ...]:
        """See `Promises.owed`: the vote, which may have been signed and lost in a crash."""
        if (log.term, log.voted_for) == (signed.term, signed.voted_for):
            return ()
        return (record_bytes(Vote(signed.term, signed.voted_for)),)

    def said(
        self, signed: RaftPosition, message: RaftMessage, sender: str, receiver: str
    ) -> RaftPosition | str:
        """See `Promises.said`: no earlier term, one vote a term, and only who stood leads."""
        term = message.term
        if term < signed.term:
            return f"a message of term {term} after term {signed.term}"
        if isinstance(message, AppendReply):
            return signed if term == signed.term else RaftPosition(term)
        if isinstance(message, VoteReply | VoteRequest):
            if message.trial or (isinstance(message, VoteReply) and not message.granted):
                return signed
            to = sender if isinstance(message, VoteRequest) else receiver
            if _is_second_vote(signed, term, to):
                return f"term {term}: {signed.voted_for} has the vote, so not {to}"
            return RaftPosition(term, to)
        if (term, sender) != (signed.term, signed.voted_for):
            return f"leads term {term} without its own vote"
        return signed

    def weighs(self, message: RaftMessage) -> bool:
        """See `Promises.weighs`. Refusals and confirmations are what a leader needs to help."""
        match message:
            case VoteReply(granted=granted):
                return granted
            case VoteRequest() | Append() | InstallSnapshot() | TimeoutNow():
                return True
        return False

    def confirmed(self, said: RaftMessage | RaftPosition) -> int:
        """See `Promises.confirmed`. An accepted log is the leader's up to that index."""
        if isinstance(said, RaftPosition):
            return said.index
        return said.index if isinstance(said, AppendReply) and said.accepted else -1


def _is_second_vote(signed: RaftPosition, term: int, voted_for: str) -> bool:
    return term == signed.term and "" != signed.voted_for != voted_for != ""
