"""SDBFT's write-ahead log records, and recovery from them."""

from collections.abc import Iterable

import msgspec

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.votes import Digest, Number, Signatures


class _Record(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    turn: Number


class Approved(_Record, frozen=True, tag=1):
    """The delegate votes for this block, and no other, in this turn."""

    digest: Digest


class Decided(_Record, frozen=True, tag=2):
    """A committed block with its approvals."""

    height: Number
    payload: bytes
    subject: bytes
    approvals: Signatures


class Base(_Record, frozen=True, tag=3):
    """A snapshot that replaces all blocks up to a height."""

    height: Number
    data: bytes


SdbftRecord = Approved | Decided | Base
record_bytes = msgspec.msgpack.Encoder().encode
open_record = msgspec.msgpack.Decoder(SdbftRecord).decode


class Stored(msgspec.Struct, array_like=True, forbid_unknown_fields=True):
    """The recovered state that a delegate starts from."""

    delegates: Configuration
    base: Base
    approved: Approved | None = None
    decided: list[Decided] = []
    """Committed blocks after the snapshot, in order."""


def first_start(delegates: Configuration) -> Stored:
    """Return the state of a delegate that has never run."""
    return Stored(delegates, Base(0, 0, b""))


def recover(delegates: Configuration, records: Iterable[bytes]) -> Stored:
    """Rebuild a delegate's state from all its durable records, in order."""
    stored = first_start(delegates)
    for data in records:
        record = open_record(data)
        if isinstance(record, Approved):
            stored.approved = record
        elif isinstance(record, Decided):
            stored.decided.append(record)
        else:
            stored.base = record
            stored.decided = [block for block in stored.decided if block.height > record.height]
    return stored
