"""The types in which the ledger's tables return their rows."""

from pathlib import Path

import msgspec

from gridpact.core.codec import CodecError, Wire, decode
from gridpact.core.errors import StoreError
from gridpact.ledger.kernel import Entry


class StoredTransaction(msgspec.Struct, frozen=True):
    """A committed transaction with its payload and receipt."""

    seq: int
    height: int
    id: bytes
    envelope: bytes
    sealed: bytes | None
    """The sealed payload, or None if there is none or it was erased."""
    verdict: int
    postings_hash: bytes


class Base(msgspec.Struct, frozen=True):
    """The checkpoint from which replay starts when earlier blocks can no longer be executed."""

    height: int
    """Height of the block whose state is in the base tables."""
    first: int
    """Height of the first block whose transactions are stored."""
    record: bytes
    """Hash of the record at `height`."""
    kept: bytes
    """SHA-256 of the retained data that no root covers: old events, annual totals, the initial
    state for public checks, and the lines of closed accounts."""


class EncodedEntry:
    """An `Entry` that decodes its value on each use, and so needs a quarter of the memory."""

    __slots__ = ("_ledger", "_wire_type", "encoded", "salt")
    phase = -1
    content = Entry.content

    def __init__(self, ledger: Path, wire_type: type[Wire], salt: bytes, encoded: bytes) -> None:
        self._ledger, self._wire_type, self.salt, self.encoded = ledger, wire_type, salt, encoded

    @property
    def value(self) -> Wire:
        """The decoded value; a damaged one raises StoreError."""
        try:
            return decode(self._wire_type, self.encoded)
        except CodecError as error:
            raise StoreError(f"{self._ledger}: a state row is damaged: {error}") from error

    def __eq__(self, other: object) -> bool:
        is_entry = isinstance(other, Entry | EncodedEntry)
        return is_entry and (self.salt, self.encoded) == (other.salt, other.encoded)  # type: ignore[attr-defined]
