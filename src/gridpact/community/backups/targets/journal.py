"""The journal of acknowledged uploads, from which an interrupted copy resumes.

A listed part is reused as it is, and any other content gets a new key and nonce. Until a head is
written, only the journal has these keys, so abandoned parts are unreadable once it is deleted.
"""

from contextlib import suppress
from datetime import date
from threading import Lock

from gridpact.community.backups.targets.store import TargetStore
from gridpact.core.codec import decode, encode, sha256
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node.office_copy.encryption import Reference
from gridpact.node.office_copy.store import CopyStore, read_today

JOURNAL = "uploads"
"""File with the day on which the copy began, and a line with a checksum for each part."""
RESUME_DAYS = 7
"""Age at which a journal is deleted, since its parts may have data that was erased meanwhile."""


class UploadJournal:
    """The parts of an unfinished copy; see `Journal`. It needs the store's lock."""

    def __init__(self, store: CopyStore, remote: TargetStore) -> None:
        self._path, self._remote, self._lock = store.folder / JOURNAL, remote, Lock()
        self.parts: dict[bytes, Reference] = {}
        lines: list[str] = []
        with suppress(FileNotFoundError, ValueError):
            day, _, entries = self._path.read_text("ascii", "replace").partition("\n")
            if 0 <= (read_today() - date.fromisoformat(day)).days < RESUME_DAYS:
                lines = entries.split("\n")
        if not lines:
            self.discard()
        for entry, _, checksum in (line.partition(" ") for line in lines):
            if sha256(entry.encode()).hex() == checksum:
                part = decode(Reference, bytes.fromhex(entry))
                self.parts[part.digest] = part

    def begin(self) -> None:
        """Mark a copy as unfinished, before its first upload."""
        if not self._path.exists():
            write_atomically(self._path, str(read_today()).encode(), OWNER_ONLY)

    def add(self, part: Reference) -> None:
        """List the part that was sent last, as soon as the target has acknowledged all of it."""
        self._remote.call_when_stored(lambda: self._append(encode(part).hex()))

    def discard(self) -> None:
        """Delete the journal."""
        with self._lock:
            self.parts = {}
            self._path.unlink(missing_ok=True)

    def _append(self, entry: str) -> None:
        with self._lock, suppress(OSError):  # A lost line costs one upload, so none is synced.
            if self._path.exists():
                with self._path.open("a", encoding="ascii") as file:
                    file.write(f"\n{entry} {sha256(entry.encode()).hex()}")
