"""Double-sign protection for PBFT: one block per view and height, and no view regression."""

from collections.abc import Iterable
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.pbft.messages import (
    Checkpoint,
    Commit,
    NewView,
    PbftMessage,
    Prepare,
    PrePrepare,
    ViewChange,
    digest_of,
)
from gridpact.consensus.pbft.records import (
    Accepted,
    Entered,
    Left,
    Locked,
    open_record,
    record_bytes,
)

_Count = Annotated[int, Meta(ge=0)]


class PbftPosition(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The latest view, vote, lock and commit that a replica has signed or persisted."""

    view: _Count = 0
    """The current view. Votes in earlier views are refused."""
    height: _Count = 0
    """Height of the last vote in this view."""
    digest: bytes = b""
    """Digest of the block voted for; empty if there was no vote yet."""
    decided: _Count = 0
    locked_height: _Count = 0
    """Height of the latest prepared certificate."""
    locked_view: _Count = 0


class PbftPromises:
    """The rules for double-sign protection in PBFT and the protocols derived from it.

    Args:
        grammar: Tagged union of the protocol's message types.
    """

    none = PbftPosition()

    def __init__(self, grammar: object = PbftMessage) -> None:
        self.grammar = grammar

    def passed(self, position: PbftPosition, records: Iterable[bytes]) -> PbftPosition:
        """Return the sign state once these WAL records are durable."""
        for data in records:
            record = open_record(data)
            if isinstance(record, Accepted):
                position = _record_vote(position, record.view, record.height, record.digest)
            elif isinstance(record, Left | Entered):
                position = _advance_view(position, record.view)
            elif isinstance(record, Locked):
                position = msgspec.structs.replace(
                    position, locked_height=record.height, locked_view=record.view
                )
            else:
                decided = max(position.decided, record.height)
                position = msgspec.structs.replace(position, decided=decided)
        return position

    def place(self, position: PbftPosition) -> tuple[int, int]:
        """Return the view and the last committed height."""
        return position.view, position.decided

    def breaks(self, held: PbftPosition, signed: PbftPosition, to: PbftPosition) -> str:
        """Describe a regressed view or a changed vote; return "" if there is neither."""
        if to.view < held.view:
            return f"the log regresses to view {to.view} after view {held.view}"
        for known in (held, signed):
            is_same = (to.view, to.height) == (known.view, known.height)
            if is_same and known.digest not in (b"", to.digest):
                return f"view {to.view}, height {to.height}: conflicts with the signed vote"
        return ""

    def lacks(self, held: PbftPosition, to: PbftPosition) -> bool:
        """Return whether the recovered WAL lacks committed blocks."""
        return to.decided < held.decided

    def joined(self, held: PbftPosition, to: PbftPosition) -> PbftPosition:
        """Merge two sign states, keeping the later vote, lock and commit."""
        later = max(
            held, to, key=lambda position: (position.view, position.height, position.digest)
        )
        locked = max(held, to, key=lambda position: (position.locked_height, position.locked_view))
        return PbftPosition(
            later.view,
            later.height,
            later.digest,
            max(held.decided, to.decided),
            locked.locked_height,
            locked.locked_view,
        )

    def owed(self, log: PbftPosition, signed: PbftPosition) -> tuple[bytes, ...]:
        """Rebuild the WAL records of a signed vote or view change that were lost in a crash."""
        if (signed.view, signed.height, signed.digest) == (log.view, log.height, log.digest):
            return ()
        missing = []
        if signed.view > log.view:
            missing.append(record_bytes(Left(signed.view, signed.decided)))
        if signed.digest:
            vote = Accepted(signed.view, signed.height, signed.digest, b"", b"")
            missing.append(record_bytes(vote))
        return tuple(missing)

    def said(
        self, signed: PbftPosition, message: PbftMessage, sender: str, receiver: str
    ) -> PbftPosition | str:
        """Return the sign state after signing, or why to refuse. A proposal counts as a vote."""
        if isinstance(message, PrePrepare):
            digest = digest_of(message.payload)
        elif isinstance(message, Prepare | Commit):
            digest = message.digest
        elif isinstance(message, ViewChange):
            return _sign_view_change(signed, message)
        else:
            return signed
        if message.view < signed.view:
            return f"a vote in view {message.view} after view {signed.view}"
        if message.view == signed.view:
            if message.height < signed.height:
                return f"a vote at height {message.height} after height {signed.height}"
            # No equivocation: at most one block is signed per view and height.
            if message.height == signed.height and signed.digest not in (b"", digest):
                return f"view {message.view}, height {message.height}: a vote for a second block"
        return _record_vote(signed, message.view, message.height, digest)

    def weighs(self, message: PbftMessage) -> bool:
        """Return whether this is a proposal, vote, view change or checkpoint."""
        return isinstance(
            message, PrePrepare | Prepare | Commit | ViewChange | NewView | Checkpoint
        )

    def confirmed(self, source: PbftMessage | PbftPosition) -> int:
        """Return the committed height of a sign state, or -1 if given a protocol message."""
        return source.decided if isinstance(source, PbftPosition) else -1


def _record_vote(position: PbftPosition, view: int, height: int, digest: bytes) -> PbftPosition:
    return msgspec.structs.replace(position, view=view, height=height, digest=digest)


def _advance_view(position: PbftPosition, view: int) -> PbftPosition:
    return position if view <= position.view else _record_vote(position, view, 0, b"")


def _sign_view_change(signed: PbftPosition, message: ViewChange) -> PbftPosition | str:
    """Return the new sign state, or refuse a stale view change or one hiding a prepared block."""
    if message.view < signed.view:
        return f"a view change to view {message.view} after view {signed.view}"
    reported_view = message.locked.view if message.locked else -1
    if signed.locked_height == message.height + 1 and reported_view < signed.locked_view:
        return f"the view change omits the block prepared at height {signed.locked_height}"
    return _advance_view(signed, message.view)
