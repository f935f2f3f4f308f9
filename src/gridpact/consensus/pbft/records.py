"""What a replica makes durable, and how it begins again from that."""

from __future__ import annotations

from collections.abc import Iterable

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.pbft.messages import Answer, Certificate
from gridpact.consensus.pbft.reconfiguration import OWN
from gridpact.consensus.votes import Number, Signatures


class _Record(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    view: Number
    height: Number


class Accepted(_Record, frozen=True, tag=1):
    """The replica stands by this block at this height in this view, and by no other."""

    digest: bytes
    subject: bytes
    """Empty in a record that only says what was signed: see `PbftPromises.owed`."""
    payload: bytes


class Locked(_Record, frozen=True, tag=2):
    """A quorum has prepared a block; later views must hear of it."""

    certificate: Certificate


class Decided(_Record, frozen=True, tag=3):
    """A decision with the votes that make it one."""

    payload: bytes
    """Empty on the disk where the replica had accepted the same block before."""
    certificate: Certificate


class Left(_Record, frozen=True, tag=4):
    """No vote leaves in a view before this one any more."""


class Entered(_Record, frozen=True, tag=5):
    """The view has begun, after the decision at this height."""

    digest: bytes
    """Of the block that must come first; empty: the leader is free."""
    subject: bytes


class Base(_Record, frozen=True, tag=6):
    """Takes the place of all decisions up to a height."""

    data: bytes
    certificate: Certificate
    """Of the decision at this height."""
    holder: str
    signatures: Signatures
    """Of a quorum of checkpoints, made out to the holder."""


PbftRecord = Accepted | Locked | Decided | Left | Entered | Base
record_bytes = msgspec.msgpack.Encoder().encode
open_record = msgspec.msgpack.Decoder(PbftRecord).decode


class Stored(msgspec.Struct, array_like=True, forbid_unknown_fields=True):
    """What a replica knows when it begins."""

    members: Configuration
    """The first."""
    view: int = 0
    entered: Entered | None = Entered(0, 0, b"", b"")
    """How the view began; None: the replica has left for it, and it has not."""
    accepted: Accepted | None = None
    locked: Certificate | None = None
    """Both of the block after the last decision."""
    prepared: Accepted | None = None
    """The vote that `locked` followed; a later vote may be for another block."""
    base: Base | None = None
    decided: list[Decided] = []
    """Those after the base, in order."""
    changes: list[Answer] = []
    """Of the members, in order; also those that the base has taken the place of."""

    @property
    def height(self) -> int:
        """Of the last decision."""
        if self.decided:
            return self.decided[-1].height
        return self.base.height if self.base else 0


def answer_of(decided: Decided) -> Answer:
    """Return a decision as others are told of it."""
    return Answer(decided.view, decided.height, decided.payload, decided.certificate)


def recover(members: Configuration, records: Iterable[bytes]) -> Stored:
    """Return what a replica knows after these records, all that are durable, in order."""
    stored = Stored(members)
    for data in records:
        record = open_record(data)
        if isinstance(record, Accepted):
            stored.accepted = record
        elif isinstance(record, Locked):
            stored.locked, stored.prepared = record.certificate, stored.accepted
        elif isinstance(record, Left):
            stored.view, stored.entered = record.view, None
        elif isinstance(record, Entered):
            stored.view, stored.entered = record.view, record
        elif isinstance(record, Decided):
            own = stored.accepted
            if own is not None and own.digest == record.certificate.digest and own.subject:
                record = msgspec.structs.replace(record, payload=own.payload)
            if record.payload.startswith(OWN):
                stored.changes.append(answer_of(record))
            if record.height == stored.height + 1:  # a summary brings changes without the rest
                stored.decided.append(record)
        else:
            stored.base = record
            stored.decided = [held for held in stored.decided if held.height > record.height]
    if stored.accepted is not None and stored.accepted.height <= stored.height:
        stored.accepted = None
    if stored.locked is not None and stored.locked.height <= stored.height:
        stored.locked = stored.prepared = None
    return stored
