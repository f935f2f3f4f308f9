"""PBFT's write-ahead log records, and recovery from them."""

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
    """The replica votes for this block, and no other, at this height in this view."""

    digest: bytes
    subject: bytes
    """The application's ID of the block. It is empty in a record that was reconstructed from the
    sign state; see `PbftPromises.owed`."""
    payload: bytes


class Locked(_Record, frozen=True, tag=2):
    """A prepared certificate, which must be reported in later view changes."""

    certificate: Certificate


class Decided(_Record, frozen=True, tag=3):
    """A committed block with its commit certificate."""

    payload: bytes
    """Empty on disk if an earlier `Accepted` record holds the same block."""
    certificate: Certificate


class Left(_Record, frozen=True, tag=4):
    """The replica has started a view change and no longer votes in earlier views."""


class Entered(_Record, frozen=True, tag=5):
    """The replica has entered the view, which starts after the commit at this height."""

    digest: bytes
    """Digest of the block that must be proposed first; empty if the leader may choose."""
    subject: bytes


class Base(_Record, frozen=True, tag=6):
    """A stable checkpoint, which replaces all blocks up to its height."""

    data: bytes
    certificate: Certificate
    """Commit certificate of the block at this height."""
    holder: str
    signatures: Signatures
    """Signatures of a quorum of `Checkpoint` messages, signed for `holder`."""


PbftRecord = Accepted | Locked | Decided | Left | Entered | Base
record_bytes = msgspec.msgpack.Encoder().encode
open_record = msgspec.msgpack.Decoder(PbftRecord).decode


class Stored(msgspec.Struct, array_like=True, forbid_unknown_fields=True):
    """The recovered state that a replica starts from."""

    members: Configuration
    """The genesis configuration."""
    view: int = 0
    entered: Entered | None = Entered(0, 0, b"", b"")
    """How the current view started; None during a view change."""
    accepted: Accepted | None = None
    locked: Certificate | None = None
    """The prepared certificate. Like `accepted`, it concerns the next uncommitted height."""
    prepared: Accepted | None = None
    """The vote that led to `locked`. A later vote may be for a different block."""
    base: Base | None = None
    decided: list[Decided] = []
    """Committed blocks after the checkpoint, in order."""
    changes: list[Answer] = []
    """All membership changes in order, including those before the checkpoint."""

    @property
    def height(self) -> int:
        """The last committed height."""
        if self.decided:
            return self.decided[-1].height
        return self.base.height if self.base else 0


def answer_of(decided: Decided) -> Answer:
    """Convert a commit record into a catch-up response."""
    return Answer(decided.view, decided.height, decided.payload, decided.certificate)


def recover(members: Configuration, records: Iterable[bytes]) -> Stored:
    """Rebuild a replica's state from all its durable records, in order."""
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
            # A block that the replica voted for is on disk once, in its `Accepted` record.
            accepted = stored.accepted
            if (
                accepted is not None
                and accepted.digest == record.certificate.digest
                and accepted.subject
            ):
                record = msgspec.structs.replace(record, payload=accepted.payload)
            if record.payload.startswith(OWN):
                stored.changes.append(answer_of(record))
            if record.height == stored.height + 1:  # state transfer also logs isolated changes
                stored.decided.append(record)
        else:
            stored.base = record
            stored.decided = [block for block in stored.decided if block.height > record.height]
    # A vote or lock binds the replica only until its height is committed.
    if stored.accepted is not None and stored.accepted.height <= stored.height:
        stored.accepted = None
    if stored.locked is not None and stored.locked.height <= stored.height:
        stored.locked = stored.prepared = None
    return stored
