"""Archives: final entries that have left the live state and stay provable under one root.

An archive is an append-only Merkle tree over the keys and commitments of its entries. The state
holds its frontier, and the store holds the entries. A leaf needs only the commitment, so erasing
one member's values leaves the proofs of all others intact.
"""

import msgspec

from gridpact.core.codec import Hash, Natural, Wire, sha256
from gridpact.ledger.kernel.trees import Frontier, leaf_hash

ARCHIVE = "archive"


class Archive(Wire, frozen=True):
    """The commitment to the archived entries of one billing period."""

    entries: Natural
    frontier: list[Hash]
    """Merkle frontier of the entries, in the order in which they were archived."""

    def __post_init__(self) -> None:
        if len(self.frontier) != self.entries.bit_count():  # decoding reports a ValueError
            raise ValueError(
                f"{len(self.frontier)} frontier hashes do not fit {self.entries} entries"
            )

    def compute_root(self) -> bytes:
        """Return the Merkle root of the entries."""
        return Frontier(self.entries, tuple(self.frontier)).root()


class ArchivedEntry(Wire, frozen=True):
    """A former state entry, as stores and snapshots hold it."""

    key: str
    period: str
    index: Natural
    """Position in the period's Merkle tree."""
    salt: bytes
    value: bytes
    """Canonical bytes of the value; empty, like the salt, once its owner's account is closed."""
    erased: bytes
    """The commitment of an erased value, and otherwise empty."""

    def compute_commitment(self) -> bytes:
        """Return sha256(salt || value), as the state map held it."""
        return self.erased or sha256(self.salt + self.value)

    def compute_leaf(self) -> bytes:
        """Return the entry's leaf hash in its archive."""
        return archive_leaf(self.key, self.compute_commitment())


class ArchivePath(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The part of a proof that leads from an archived entry to its archive in the state."""

    period: str
    value: bytes
    """Canonical `Archive`."""
    index: int
    siblings: list[bytes]


def archive_key(period: str) -> str:
    """Return the state key of a billing period's `Archive`."""
    return f"{ARCHIVE}/{period}"


def archive_leaf(key: str, commitment: bytes) -> bytes:
    """Return the leaf hash of an entry."""
    return leaf_hash(key.encode() + b"\x00" + commitment)
