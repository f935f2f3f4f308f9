"""A validator's store for the copy: its heads, its encrypted parts, and the peers' versions.

The head is replaced only when all its parts are durable, and superseded parts are deleted after
that, so a crash leaves either the old copy or the new one. The first head that a day replaces is
kept as that day's generation.
"""

import os
import time
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, date, datetime
from pathlib import Path

import msgspec

from gridpact.core.codec import CodecError, Hash, Wire, decode, encode, sha256
from gridpact.core.errors import StoreError
from gridpact.core.files import (
    LOCK,
    OWNER_ONLY,
    PARTIAL,
    beside,
    sync_folder,
    take_lock,
    write_atomically,
    write_durably,
)
from gridpact.node.office_copy.heads import Position, SignedHead

FOLDER, HEAD, PARTS = "office-copy", "head", "parts"
PEERS, SEALED, DAMAGE = "peers.json", "sealed.json", "damage.json"
GENERATIONS, GENERATION_DAYS = "generations", 30
REPLACED = "replaced.json"
"""File with a height at which the peers have another key for the office, until it is reached."""
CHUNK_BYTES = 2**16
"""Size of the pieces into which files are cut. Only the pieces that change are sent again."""
LEAF_BYTES_MAX = CHUNK_BYTES + 256
PART_BYTES_MAX = 2**19
LOCK_WAIT_S = 60.0


class Part(Wire, frozen=True):
    """A node of a copy's tree: the root, a page of the index, or a piece of a file."""

    children: list[Hash]
    """The parts below it, in clear text so that a partner can fetch them without a key."""
    stream: bytes
    """The encrypted content."""


class PeerCopies(msgspec.Struct, frozen=True):
    """The running validator's knowledge of its peers' copies, for commands and pages."""

    held: dict[str, Position] = {}
    """The copy that each peer has last confirmed to hold durably."""
    linked: list[str] = []
    """The connected peers that take part in the exchange, with or without a copy."""
    is_fetching: bool = False
    behind_since_s: int = 0
    """Wall clock time since which the own copy has lacked a transaction of the office, or 0."""


class LastCopyNote(msgspec.Struct, frozen=True):
    """The office's note about the last copy that it made. No other validator has one."""

    heads: list[Position]
    """That copy and its predecessor, since the note is written before the head."""
    fingerprint: str
    """A hash of the state of the records, and of everything else that a head depends on."""
    revision: str
    """The revision of the office's database."""
    first_serials: dict[str, int]
    """The number of the first copy with each invoice and SEPA file."""
    pending_since_s: int
    """Wall clock time of the oldest change that no partner had confirmed when this was written."""


def read_today() -> date:
    """Return the day in UTC, by which generations are named."""
    return datetime.fromtimestamp(time.time(), UTC).date()


def list_parts(read_part: Callable[[bytes], bytes | None], roots: Iterable[bytes]) -> set[str]:
    """Return the names of all parts of some copies, as far as their indexes can be read."""
    level = set(roots)
    parts = set(level)
    for _ in range(2):  # Generations share most pages, and each is read only once.
        level = {child for part in level for child in _list_children(read_part(part))}
        parts |= level
    return {part.hex() for part in parts}


def _list_children(data: bytes | None) -> list[bytes]:
    try:
        return decode(Part, data or b"").children
    except CodecError:  # An office that signs a malformed index must not stop the expiry.
        return []


class CopyStore:
    """The copy in a validator's folder."""

    def __init__(self, home: Path, chain: bytes, name: str = FOLDER) -> None:
        self.folder, self.chain = home / name, chain

    def read_head(self) -> SignedHead | None:
        """Return the head; None without one, and if it is damaged or is from before a move."""
        return self._read_head(self.folder / HEAD)

    def list_heads(self) -> list[SignedHead]:
        """Return the heads of all generations, the newest first."""
        paths = [self.folder / HEAD, *(path for _, path in reversed(self._list_days()))]
        heads = filter(None, map(self._read_head, paths))
        return list({signed.signature: signed for signed in heads}.values())

    def keep_generation(self, signed: SignedHead, replaced_on: date, suffix: str = "") -> None:
        """Keep a head for `GENERATION_DAYS`, unless that day has one with this suffix already."""
        path = self.folder / GENERATIONS / f"{replaced_on}{suffix}"
        if self._read_head(path) is None:  # A head from before a move is of no use any more.
            path.parent.mkdir(parents=True, exist_ok=True)
            write_atomically(path, encode(signed), OWNER_ONLY)

    def list_expired(self) -> list[Path]:
        """Return the files of the generations that `sweep` would delete."""
        # The days are this computer's, so no office can make a partner drop a generation early.
        today = read_today()
        return [path for day, path in self._list_days() if (today - day).days >= GENERATION_DAYS]

    def _list_days(self) -> list[tuple[date, Path]]:
        days = []
        for path in (self.folder / GENERATIONS).glob("[!.]*"):
            with suppress(ValueError):
                days.append((date.fromisoformat(path.name[:10]), path))
        return sorted(days)

    def _read_head(self, path: Path) -> SignedHead | None:
        try:
            signed = decode(SignedHead, path.read_bytes())
        except FileNotFoundError, CodecError:
            return None
        return signed if signed.is_valid(self.chain) else None

    def read_damage(self) -> list[str]:
        """Return the office's files that failed their check when they were last to be copied."""
        return self.read_state(DAMAGE, list[str]) or []

    def read_peers(self) -> PeerCopies:
        """Return the stored record of the peers' copies."""
        return self.read_state(PEERS, PeerCopies) or PeerCopies()

    def read_sealing(self) -> LastCopyNote | None:
        """Return the office's note, or None if this folder has never made a copy."""
        return self.read_state(SEALED, LastCopyNote)

    def drop_sealing(self) -> None:
        """Delete the office's note, so that only a person's decision replaces the copy."""
        if (self.folder / SEALED).exists():
            (self.folder / SEALED).unlink(missing_ok=True)
            sync_folder(self.folder)

    def read_state[State](self, name: str, state_type: type[State]) -> State | None:
        """Read a JSON file of the store; None if it is missing or damaged."""
        try:
            return msgspec.json.decode((self.folder / name).read_bytes(), type=state_type)
        except FileNotFoundError, msgspec.MsgspecError:
            return None

    def write_state(self, name: str, state: object) -> None:
        """Replace a JSON file of the store."""
        self._create()
        write_atomically(self.folder / name, msgspec.json.encode(state), OWNER_ONLY)

    def list_stored(self) -> set[str]:
        """Return the file names of all parts, which are their hashes in hexadecimal."""
        folder = self.folder / PARTS
        return set(os.listdir(folder)) if folder.is_dir() else set()  # noqa: PTH208 - faster

    def read_part(self, part_id: bytes) -> bytes | None:
        """Return an encoded part, or None. A damaged one is deleted, so that it is replaced."""
        path = self.folder / PARTS / part_id.hex()
        try:
            data = path.read_bytes()
        except FileNotFoundError:
            return None
        if sha256(data) != part_id:
            path.unlink(missing_ok=True)
            return None
        return data

    def write_part(self, data: bytes, *, is_index: bool = False) -> bytes:
        """Store an encoded part, and return its id."""
        self._create()
        part_id = sha256(data)
        path = self.folder / PARTS / part_id.hex()
        temporary = beside(path, PARTIAL)
        write_durably(temporary, data, OWNER_ONLY)
        temporary.replace(path)
        return part_id

    def list_levels(self, root: bytes, count_max: int = 2**62) -> list[list[bytes]]:
        """Return the ids of a copy's root, pages and pieces, as far as stored parts name them.

        Raises:
            CodecError: a part is malformed, or a level has more than `count_max` parts.
        """
        levels = [[root]]
        for _ in range(2):
            children: list[bytes] = []
            for data in filter(None, map(self.read_part, levels[-1])):
                children += decode(Part, data).children
                if len(children) > count_max:
                    raise CodecError(f"the copy has more than {count_max} parts")
            levels.append(children)
        return levels

    def list_missing(self, root: bytes, count_max: int = 2**62) -> list[list[bytes]]:
        """Return the parts of `list_levels` that are not stored."""
        levels, stored = self.list_levels(root, count_max), self.list_stored()
        return [[part for part in level if part.hex() not in stored] for level in levels]

    def commit(self, signed: SignedHead) -> None:
        """Make a complete copy the current one. Needs the lock."""
        sync_folder(self.folder / PARTS)
        if (last := self.read_head()) is not None and last != signed:
            self.keep_generation(last, read_today())
            if last.head.epoch != signed.head.epoch:  # A takeover may have fallen back behind it.
                self.keep_generation(last, read_today(), "-discarded")
        write_atomically(self.folder / HEAD, encode(signed), OWNER_ONLY)
        self.sweep()

    def sweep(self, roots: Collection[bytes] = ()) -> None:
        """Delete expired generations, and the parts of neither a generation nor these copies.

        Needs the lock.
        """
        for path in self.list_expired():
            path.unlink()
        kept = list_parts(self.read_part, [*roots, *(item.head.root for item in self.list_heads())])
        for name in self.list_stored() - kept:
            (self.folder / PARTS / name).unlink(missing_ok=True)
        sync_folder(self.folder / PARTS)

    @contextmanager
    def lock(self) -> Iterator[None]:
        """Exclude other writers of the head; raise StoreError if one does not finish in time."""
        self._create()
        deadline = time.monotonic() + LOCK_WAIT_S
        with (self.folder / LOCK).open("ab") as file:
            while not take_lock(file.fileno()):
                if time.monotonic() > deadline:
                    raise StoreError(f"{self.folder}: another program is writing the copy")
                time.sleep(0.05)
            yield

    def _create(self) -> None:
        if not (self.folder / PARTS).is_dir():
            self.folder.mkdir(mode=0o700, exist_ok=True)
            (self.folder / PARTS).mkdir(exist_ok=True)
            sync_folder(self.folder.parent)
