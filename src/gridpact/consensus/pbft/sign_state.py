"""What a replica is bound to: one block for each height of a view, and no view before the last."""

from __future__ import annotations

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
    """How far a replica has bound itself."""

    view: _Count = 0
    """No vote in an earlier one."""
    height: _Count = 0
    """Of the last vote in this view."""
    digest: bytes = b""
    """Of the block that it was for; empty: none so far."""
    decided: _Count = 0
    locked_height: _Count = 0
    """Of the last block that a quorum had prepared."""
    locked_view: _Count = 0


class PbftPromises:
    """See `Promises`.

    Args:
        grammar: all messages of a protocol with the same steps.
    """

    none = PbftPosition()

    def __init__(self, grammar: object = PbftMessage) -> None:
        self.grammar = grammar

    def passed(self, position: PbftPosition, records: Iterable[bytes]) -> PbftPosition:
        """See `Promises.passed`."""
        for data in records:
            record = open_record(data)
            if isinstance(record, Accepted):
                position = _voted(position, record.view, record.height, record.digest)
            elif isinstance(record, Left | Entered):
                position = _turned(position, record.view)
            elif isinstance(record, Locked):
                position = msgspec.structs.replace(
                    position, locked_height=record.height, locked_view=record.view
                )
            else:
                decided = max(position.decided, record.height)
                position = msgspec.structs.replace(position, decided=decided)
        return position

    def place(self, position: PbftPosition) -> tuple[int, int]:
        """See `Promises.place`."""
        return position.view, position.decided

    def breaks(self, held: PbftPosition, signed: PbftPosition, to: PbftPosition) -> str:
        """See `Promises.breaks`."""
        if to.view < held.view:
            return f"view {to.view} after view {held.view}"
        for known in (held, signed):
            is_same = (to.view, to.height) == (known.view, known.height)
            if is_same and known.digest not in (b"", to.digest):
                return f"view {to.view}, height {to.height}: not the block that it voted for"
        return ""

    def lacks(self, held: PbftPosition, to: PbftPosition) -> bool:
        """See `Promises.lacks`."""
        return to.decided < held.decided

    def joined(self, held: PbftPosition, to: PbftPosition) -> PbftPosition:
        """See `Promises.joined`."""
        later = max(held, to, key=lambda one: (one.view, one.height, one.digest))
        locked = max(held, to, key=lambda one: (one.locked_height, one.locked_view))
        return PbftPosition(
            later.view,
            later.height,
            later.digest,
            max(held.decided, to.decided),
            locked.locked_height,
            locked.locked_view,
        )

    def owed(self, log: PbftPosition, signed: PbftPosition) -> tuple[bytes, ...]:
        """See `Promises.owed`: a vote, or a view left for, that a crash has cut from the log."""
        if (signed.view, signed.height, signed.digest) == (log.view, log.height, log.digest):
            return ()
        owed = []
        if signed.view > log.view:
            owed.append(record_bytes(Left(signed.view, signed.decided)))
        if signed.digest:
            vote = Accepted(signed.view, signed.height, signed.digest, b"", b"")
            owed.append(record_bytes(vote))
        return tuple(owed)

    def said(
        self, signed: PbftPosition, message: PbftMessage, sender: str, receiver: str
    ) -> PbftPosition | str:
        """See `Promises.said`: to propose a block is to vote for it."""
        if isinstance(message, PrePrepare):
            digest = digest_of(message.payload)
        elif isinstance(message, Prepare | Commit):
            digest = message.digest
        elif isinstance(message, ViewChange):
            return _said_left(signed, message)
        else:
            return signed
        if message.view < signed.view:
            return f"votes in view {message.view} after view {signed.view}"
        if message.view == signed.view:
            if message.height < signed.height:
                return f"votes at height {message.height} after height {signed.height}"
            if message.height == signed.height and signed.digest not in (b"", digest):
                return f"view {message.view}, height {message.height}: voted for another block"
        return _voted(signed, message.view, message.height, digest)

    def weighs(self, message: PbftMessage) -> bool:
        """See `Promises.weighs`."""
        return isinstance(
            message, PrePrepare | Prepare | Commit | ViewChange | NewView | Checkpoint
        )

    def confirmed(self, said: PbftMessage | PbftPosition) -> int:
        """See `Promises.confirmed`. Decisions carry their votes, so the log speaks."""
        return said.decided if isinstance(said, PbftPosition) else -1


def _voted(position: PbftPosition, view: int, height: int, digest: bytes) -> PbftPosition:
    return msgspec.structs.replace(position, view=view, height=height, digest=digest)


def _turned(position: PbftPosition, view: int) -> PbftPosition:
    return position if view <= position.view else _voted(position, view, 0, b"")


def _said_left(signed: PbftPosition, message: ViewChange) -> PbftPosition | str:
    """Refuse to hide what a quorum had prepared: the next view would decide something else."""
    if message.view < signed.view:
        return f"leaves for view {message.view} after view {signed.view}"
    shown = message.locked.view if message.locked else -1
    if signed.locked_height == message.height + 1 and shown < signed.locked_view:
        return f"hides the block that was prepared at height {signed.locked_height}"
    return _turned(signed, message.view)
