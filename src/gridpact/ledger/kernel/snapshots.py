"""State snapshots, from which a replica can start without any earlier block.

The public part is byte-identical on every replica. It holds the block record, the public values and
the commitments to personal values; the private part opens those commitments. Values are verified
against the record's market root. The caller must authenticate the record itself.

The structs define the file. `node.storage` writes and reads it row by row, and never builds them
whole.
"""

from collections.abc import Mapping
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import CodecError, Hash, Natural, Wire, decode
from gridpact.core.errors import GridpactError
from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.ledger.kernel.blocks import Record
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.state import Entry, Namespace, Privacy

SNAPSHOT_VERSION = 1
ARCHIVE_VERSION = 2
"""Format version of a snapshot with archives. Others keep version 1, which older releases read."""
_MAGIC = b"gridpact snapshot\n"
_LENGTH_BYTES = 8
_HASH_BYTES = 32
HEADER_BYTES = len(_MAGIC) + _LENGTH_BYTES + _HASH_BYTES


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


def make_header(length: int, digest: bytes) -> bytes:
    """Return the start of a file: the magic line, and the length and SHA-256 of the body."""
    return _MAGIC + length.to_bytes(_LENGTH_BYTES, "big") + digest


def read_header(header: bytes) -> tuple[int, bytes]:
    """Return the length and SHA-256 of the body that follows a file's first `HEADER_BYTES`.

    Raises:
        SnapshotError: the file is not a snapshot, or ends inside its header.
    """
    if not header.startswith(_MAGIC):
        raise SnapshotError("not a gridpact snapshot")
    if len(header) < HEADER_BYTES:
        raise SnapshotError(f"truncated: found only {len(header)} bytes")
    return int.from_bytes(header[len(_MAGIC) : -_HASH_BYTES], "big"), header[-_HASH_BYTES:]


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
