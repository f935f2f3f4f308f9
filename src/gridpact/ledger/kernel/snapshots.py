"""State snapshots, from which a replica can start without any earlier block.

The public part is byte-identical on every replica. It holds the block record, the public values and
the commitments to personal values; the private part opens those commitments. Values are verified
against the record's market root. The caller must authenticate the record itself.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import CodecError, Hash, Natural, Wire, decode, encode, sha256
from gridpact.core.errors import GridpactError
from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.ledger.kernel.blocks import FORMAT_VERSION, Record
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.state import Entry, Namespace, Privacy
from gridpact.ledger.kernel.statemap import StateMap
from gridpact.ledger.kernel.versions import version_problem

SNAPSHOT_VERSION = 1
ARCHIVE_VERSION = 2
"""Format version of a snapshot with archives. Others keep version 1, which older releases read."""
_MAGIC = b"gridpact snapshot\n"
_LENGTH_BYTES = 8
_HASH_BYTES = 32


class SnapshotError(GridpactError):
    """A file is not a snapshot, or its content fails verification."""


class PublicPart(Wire, frozen=True):
    """The publishable part of a snapshot, identical on all replicas at the same height."""

    version: Natural
    genesis: Hash
    """Genesis hash, which identifies the chain."""
    height: Natural
    record: Record
    """Record of the block that produced this state."""
    values: list[tuple[str, bytes]]
    """Key and canonical value of each public entry, sorted by key."""
    commitments: list[tuple[str, Hash]]
    """Key and sha256(salt || value) of each personal entry, sorted by key."""


class Opening(Wire, frozen=True):
    """A personal value with its salt."""

    key: str
    salt: Annotated[bytes, Meta(min_length=SALT_BYTES, max_length=SALT_BYTES)]
    value: bytes


class KeptDocument(Wire, frozen=True):
    """A personal record stored outside the state, such as a bill line."""

    owner: str
    series: str
    index: Natural
    salt: bytes
    data: bytes


class PrivatePart(Wire, frozen=True):
    """The personal data of a snapshot, for executing replicas only."""

    openings: list[Opening]
    """One opening per commitment, sorted by key."""
    documents: list[KeptDocument]
    """Personal records, sorted by series and index."""


class Snapshot(Wire, frozen=True):
    """A complete snapshot, including the genesis of its chain."""

    genesis: bytes
    """Canonical bytes of the genesis."""
    public: PublicPart
    private: PrivatePart


class ArchiveSnapshot(Snapshot, frozen=True):
    """The snapshot of a state that commits to archives."""

    archive: list[ArchivedEntry]
    """Archived entries, sorted by period and index. They are for executing replicas only."""


class _PublicHead(msgspec.Struct, array_like=True):
    """The prefix shared by all versions of the public part; decoding skips the rest."""

    version: int


class _Head(msgspec.Struct, array_like=True):
    """The prefix shared by all snapshot versions."""

    genesis: bytes
    public: _PublicHead


def make_header(length: int, digest: bytes) -> bytes:
    """Return the start of a file: the magic line, and the length and SHA-256 of the body."""
    return _MAGIC + length.to_bytes(_LENGTH_BYTES, "big") + digest


def snapshot_bytes(snapshot: Snapshot) -> bytes:
    """Serialize a snapshot that is in memory."""
    body = encode(snapshot)
    return make_header(len(body), sha256(body)) + body


def read_snapshot(data: bytes) -> Snapshot:
    """Parse a snapshot file.

    Raises:
        SnapshotError: the file is not a snapshot, is truncated or corrupt, or has an unsupported
            version.
    """
    start = len(_MAGIC) + _LENGTH_BYTES + _HASH_BYTES
    if not data.startswith(_MAGIC):
        raise SnapshotError("not a gridpact snapshot")
    length = int.from_bytes(data[len(_MAGIC) : len(_MAGIC) + _LENGTH_BYTES], "big")
    body = data[start:]
    if len(data) < start or len(body) != length:
        raise SnapshotError(f"truncated or damaged: found {len(body)} bytes, expected {length}")
    if sha256(body) != data[start - _HASH_BYTES : start]:
        raise SnapshotError("damaged: the content does not match its checksum")
    try:
        version = msgspec.msgpack.decode(body, type=_Head).public.version
        if problem := version_problem(
            "snapshot version", version, [SNAPSHOT_VERSION, ARCHIVE_VERSION]
        ):
            raise SnapshotError(problem)
        snapshot = decode(ArchiveSnapshot if version == ARCHIVE_VERSION else Snapshot, body)
    except (CodecError, msgspec.MsgspecError, RecursionError) as error:
        raise SnapshotError(f"malformed: {error}") from error
    if problem := version_problem(
        "block version", snapshot.public.record.version, [FORMAT_VERSION]
    ):
        raise SnapshotError(problem)
    return snapshot


def opened_entries(snapshot: Snapshot, namespaces: Mapping[str, Namespace]) -> dict[str, Entry]:
    """Return all entries of a snapshot after verifying them against its market root.

    Raises:
        SnapshotError: a value is invalid for its key, a commitment has no matching opening, or the
            root differs from the record's.
    """
    public, record = snapshot.public, snapshot.public.record
    if (public.genesis, public.height) != (record.genesis, record.height):
        raise SnapshotError("its header and its block record differ in chain or height")
    if record.state_root != sha256(record.market_root + record.engine_root):
        raise SnapshotError("the block's state root does not match its market and engine roots")
    openings = snapshot.private.openings
    if [opening.key for opening in openings] != [key for key, _ in public.commitments]:
        raise SnapshotError("the openings in its private part do not match its public commitments")
    entries: dict[str, Entry] = {}
    rows = [(key, b"", value) for key, value in public.values]
    rows += [(opening.key, opening.salt, opening.value) for opening in openings]
    for key, salt, value in rows:
        if key in entries:
            raise SnapshotError(f"{key!r} appears twice")
        entries[key] = entry_of(namespaces, key, salt, value)
    for key, commitment in public.commitments:
        if entries[key].content() != commitment:
            problem = f"the state entry {key!r} does not match its commitment"
            raise SnapshotError(f"{problem}; use another copy of the snapshot")
    if root_of(entries) != record.market_root:
        raise SnapshotError(f"its values do not match the market root of block {record.height}")
    return entries


def entry_of(namespaces: Mapping[str, Namespace], key: str, salt: bytes, value: bytes) -> Entry:
    """Decode a stored entry according to its key's namespace.

    Raises:
        SnapshotError: the namespace is unknown, a public value has a salt, a personal value has
            none, or the bytes do not decode.
    """
    namespace = namespaces.get(key.partition("/")[0])
    if namespace is None:
        raise SnapshotError(f"{key!r} has a key prefix that this release does not know")
    if len(salt) != (0 if namespace.privacy is Privacy.PUBLIC else SALT_BYTES):
        raise SnapshotError(f"{key!r} has a salt of the wrong length, {len(salt)} bytes")
    try:
        # No phase is numbered -1, so the next write of an owned value derives its salt anew.
        return Entry(decode(namespace.wire_type, value), salt, -1, value)
    except CodecError as error:
        raise SnapshotError(f"{key!r}: {error}") from error


def root_of(entries: Mapping[str, Entry]) -> bytes:
    """Compute the market state root over these entries."""
    contents = {key.encode(): entry.content() for key, entry in entries.items()}
    return StateMap.empty().with_changes(contents).root
