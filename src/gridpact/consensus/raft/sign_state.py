"""Double-sign protection for Raft: one vote per term, and no loss of acknowledged entries."""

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
    """The highest term, vote and log index that a replica has signed or persisted."""

    term: _Count = 0
    voted_for: str = ""
    """The candidate voted for in this term; empty if none."""
    index: _Count = 0
    """The highest log index acknowledged in this term."""
    highest: _Count = 0
    """The highest index acknowledged in any term; for a recovered WAL, its last index."""


class RaftPromises:
    """Raft's rules for double-sign protection."""

    none = RaftPosition()
    grammar: object = RaftMessage

    def passed(self, position: RaftPosition, records: Iterable[bytes]) -> RaftPosition:
        """Return the sign state once these WAL records are durable.

        Entries written in a term come from its leader, so the log never shrinks below them within
        that term.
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
        """Return the term and the highest log index."""
        return position.term, position.highest

    def breaks(self, held: RaftPosition, signed: RaftPosition, to: RaftPosition) -> str:
        """Describe a regressed term or a forgotten or changed vote; return "" if there is none."""
        if to.term < held.term:
            return f"the log regresses to term {to.term} after term {held.term}"
        forgets = to.term == held.term and held.voted_for not in ("", to.voted_for)
        if forgets or _is_second_vote(signed, to.term, to.voted_for):
            return f"term {to.term}: the vote for {to.voted_for!r} conflicts with the recorded vote"
        return ""

    def lacks(self, held: RaftPosition, to: RaftPosition) -> bool:
        """Return whether entries acknowledged in this term are missing.

        Entries of an earlier term may legitimately have been overwritten.
        """
        return to.term == held.term and to.highest < held.index

    def joined(self, held: RaftPosition, to: RaftPosition) -> RaftPosition:
        """Merge two sign states. The acknowledged log index restarts with each term."""
        if to.term < held.term:
            return held
        voted_for, index = to.voted_for, to.index
        if to.term == held.term:
            voted_for, index = held.voted_for or voted_for, max(held.index, index)
        return RaftPosition(to.term, voted_for, index, max(held.highest, index))

    def owed(self, log: RaftPosition, signed: RaftPosition) -> tuple[bytes, ...]:
        """Return the vote record if the vote was signed but lost in a crash."""
        if (log.term, log.voted_for) == (signed.term, signed.voted_for):
            return ()
        return (record_bytes(Vote(signed.term, signed.voted_for)),)

    def said(
        self, signed: RaftPosition, message: RaftMessage, sender: str, receiver: str
    ) -> RaftPosition | str:
        """Return the sign state after signing a message, or the reason to refuse.

        The term never decreases, each term has at most one vote, and a leader's message needs the
        leader's own vote in that term.
        """
        term = message.term
        if term < signed.term:
            return f"a message of term {term} after term {signed.term}"
        if isinstance(message, AppendReply):
            return signed if term == signed.term else RaftPosition(term)
        if isinstance(message, VoteReply | VoteRequest):
            # Pre-votes and denials promise nothing, so they leave the sign state unchanged.
            if message.trial or (isinstance(message, VoteReply) and not message.granted):
                return signed
            candidate = sender if isinstance(message, VoteRequest) else receiver
            if _is_second_vote(signed, term, candidate):
                return f"term {term}: already voted for {signed.voted_for}, not {candidate}"
            return RaftPosition(term, candidate)
        if (term, sender) != (signed.term, signed.voted_for):
            return f"a leader's message in term {term} without its own vote"
        return signed

    def weighs(self, message: RaftMessage) -> bool:
        """Return whether this is a vote, a candidacy or a leader's message.

        Denials and append replies are exempt, because the leader needs them to repair the log.
        """
        match message:
            case VoteReply(granted=granted):
                return granted
            case VoteRequest() | Append() | InstallSnapshot() | TimeoutNow():
                return True
        return False

    def confirmed(self, source: RaftMessage | RaftPosition) -> int:
        """Return the log index that a sign state or a successful `AppendReply` covers, or -1."""
        if isinstance(source, RaftPosition):
            return source.index
        return source.index if isinstance(source, AppendReply) and source.accepted else -1


def _is_second_vote(signed: RaftPosition, term: int, voted_for: str) -> bool:
    return term == signed.term and "" != signed.voted_for != voted_for != ""
