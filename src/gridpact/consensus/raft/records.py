"""Raft's write-ahead log records, and recovery from them.

A crash can cut the WAL anywhere. The host drops a torn last record, so recovery always reads a
prefix of the records that were written.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.raft.messages import Entry, Number
from gridpact.core.errors import invariant


class Vote(
    msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=1
):
    """The hard state: the current term and the vote cast in it."""

    term: Number
    voted_for: str
    """Name of the candidate; empty if no vote was cast yet."""


class Entries(
    msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=2
):
    """Entries that replace the log from index `first` onwards."""

    first: Annotated[int, Meta(ge=1)]
    entries: list[Entry]


class Snapshot(
    msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=3
):
    """A snapshot that replaces all entries up to an index."""

    index: Number
    term: Number
    configuration: Configuration
    data: bytes
    keeps_rest: bool
    """Whether the entries after the index are retained."""


RaftRecord = Vote | Entries | Snapshot
record_bytes = msgspec.msgpack.Encoder().encode
open_record = msgspec.msgpack.Decoder(RaftRecord).decode


@dataclass(slots=True)
class Stored:
    """The recovered state that a replica starts from."""

    snapshot: Snapshot
    """The latest snapshot. Initially it has index 0 and holds only the genesis configuration."""
    term: int = 0
    voted_for: str = ""
    entries: list[Entry] = field(default_factory=list)


def first_start(configuration: Configuration) -> Stored:
    """Return the state of a replica that has never run."""
    return Stored(Snapshot(0, 0, configuration, b"", keeps_rest=False))


def recover(configuration: Configuration, records: Iterable[bytes]) -> Stored:
    """Rebuild a replica's state from all its durable records, in order."""
    stored = first_start(configuration)
    for data in records:
        record = open_record(data)
        if isinstance(record, Vote):
            stored.term, stored.voted_for = record.term, record.voted_for
        elif isinstance(record, Entries):
            kept = record.first - stored.snapshot.index - 1
            invariant(0 <= kept <= len(stored.entries), "the logged entries have a gap")
            stored.entries[kept:] = record.entries
        else:
            compacted = record.index - stored.snapshot.index
            stored.entries = stored.entries[compacted:] if record.keeps_rest else []
            stored.snapshot = record
    return stored
