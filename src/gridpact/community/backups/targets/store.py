"""A community's heads and parts on a target.

Its folder there is `gridpact-ID`, with `heads/` and `parts/`. No file is ever rewritten: a head is
added once its parts are durable, and is deleted before them.
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from secrets import token_bytes, token_hex

from gridpact.community.backups.targets.folder import FolderStorage
from gridpact.community.backups.targets.types import Storage, Target, TargetError
from gridpact.core.codec import CodecError, decode, encode, sha256
from gridpact.core.text.translation import Message
from gridpact.node.office_copy.heads import Position, SignedHead
from gridpact.node.office_copy.store import CopyStore

CONNECTIONS = 4
_SHARDS = "0123456789abcdef"
"""Parts are spread over folders, because a USB stick's folder holds only 10,000 long names."""
_FOLDER = re.compile(r"gridpact-[0-9a-f]{12}")
_HEAD, _PART = re.compile(r"\d{10}-[0-9a-f]{32}"), re.compile(r"[0-9a-f]{64}")


@contextmanager
def connect(target: Target) -> Iterator[Storage]:
    """Open a target."""
    storage: Storage
    if target.is_server:
        from gridpact.community.backups.targets.webdav import WebDavStorage  # slow to import

        storage = WebDavStorage(target)
    else:
        storage = FolderStorage(Path(target.address))
    with closing(storage):
        yield storage


def probe_target(target: Target) -> None:
    """Write, list, read and delete a file; raise TargetError if any of that fails."""
    name, data = f"gridpact-test-{token_hex(4)}", token_bytes(2**16)
    with connect(target) as storage:
        storage.make_folder("")
        try:
            storage.write(name, data)
            is_stored = storage.read(name) == data and name in (storage.list_names("") or ())
        except TargetError:
            with suppress(TargetError):
                storage.delete(name)
            raise
        storage.delete(name)
    if not is_stored:
        raise TargetError(Message("The target does not return what it was given. Choose another."))


def name_folder(identity: bytes) -> str:
    """Return the name of a community's folder on its target."""
    return f"gridpact-{identity.hex()[:12]}"


def is_copy_folder(name: str) -> bool:
    """Return whether a name is that of some community's folder on a target."""
    return bool(_FOLDER.fullmatch(name))


def name_head(position: Position) -> str:
    """Return the file name of a head. Names sort in the order of the copies."""
    return f"{position.serial:010d}-{position.id.hex()}"


class TargetStore:
    """One community's copy on a target. Its methods raise TargetError."""

    def __init__(self, storage: Storage, name: str, cache: CopyStore | None = None) -> None:
        """Prepare the access.

        Args:
            cache: a local store for the index, so that a new copy has to download nothing.
        """
        self.folder, self._storage, self._cache = Path(name), storage, cache
        self.stored: set[str] = set()
        """The parts that the target is taken to have."""
        self._name, self._pool = name, ThreadPoolExecutor(CONNECTIONS)
        self._tasks: deque[Future[None]] = deque()

    def close(self) -> None:
        """Drop the transfers that have not begun, and wait for the others."""
        self._pool.shutdown(cancel_futures=True)

    def create(self) -> None:
        """Create the community's folders."""
        for path in ("", "/parts", *(f"/parts/{shard}" for shard in _SHARDS), "/heads"):
            self._storage.make_folder(self._name + path)

    def list_heads(self) -> list[str]:
        """Return the names of the heads, the oldest first."""
        # Creating the folder would put the copy on this computer's disk if the other is unplugged.
        if (names := self._storage.list_names(f"{self._name}/heads")) is None:
            raise TargetError(
                Message(
                    "The target's folder cannot be found. Attach its disk, or set the target again."
                )
            )
        return sorted(filter(_HEAD.fullmatch, names))

    def read_head(self, name: str) -> SignedHead | None:
        """Return a head, or None if it is missing or damaged."""
        try:
            signed = decode(SignedHead, self._storage.read(f"{self._name}/heads/{name}") or b"")
        except CodecError:
            return None
        is_valid = signed.is_valid(signed.head.chain) and name_head(signed.position) == name
        return signed if is_valid else None

    def write_head(self, signed: SignedHead) -> None:
        """Wait for the parts, and then add their head."""
        self._wait()
        for shard in _SHARDS:
            self._storage.sync(f"{self._name}/parts/{shard}")
        self._storage.write(f"{self._name}/heads/{name_head(signed.position)}", encode(signed))
        self._storage.sync(f"{self._name}/heads")

    def delete_heads(self, names: Iterable[str]) -> None:
        """Delete heads, without which nobody can decrypt their own parts."""
        for name in names:
            self._storage.delete(f"{self._name}/heads/{name}")

    def scan_parts(self) -> None:
        """Ask the target which parts it has."""
        self.stored = set()
        for folder in (f"{self._name}/parts/{shard}" for shard in _SHARDS):
            if (names := self._storage.list_names(folder)) is None:
                # The community's own folder is not created, in case its disk was just unplugged.
                self._storage.make_folder(f"{self._name}/parts")
                self._storage.make_folder(folder)
            self.stored.update(filter(_PART.fullmatch, names or ()))

    def verify_parts(self, names: Collection[str]) -> None:
        """Read these parts back, and delete the damaged ones, so that they are sent again."""
        is_intact = self._pool.map(lambda name: self._download(name) is not None, names)
        self.delete_parts([name for name, ok in zip(names, is_intact, strict=True) if not ok])

    def delete_parts(self, names: Collection[str]) -> None:
        """Delete parts."""
        for name in names:
            self._start(self._storage.delete, self._locate(name))
        self._wait()
        self.stored = self.stored.difference(names)

    def list_stored(self) -> set[str]:
        """Return the names of the parts that the target is taken to have."""
        return set(self.stored)

    def read_part(self, part_id: bytes) -> bytes | None:
        """Return an encoded part, or None if it is missing or damaged."""
        return (self._cache and self._cache.read_part(part_id)) or self._download(part_id.hex())

    def read_index_part(self, part_id: bytes) -> bytes | None:
        """Return a root or a page of the index like `read_part`, and keep it in the cache."""
        if self._cache and (data := self._cache.read_part(part_id)):
            return data
        if (data := self._download(part_id.hex())) and self._cache:
            self._cache.write_part(data)
        return data

    def write_part(self, data: bytes, *, is_index: bool = False) -> bytes:
        """Begin to send an encoded part, and return its id."""
        part_id = self._cache.write_part(data) if is_index and self._cache else sha256(data)
        self._start(self._storage.write, self._locate(part_id.hex()), data)
        self.stored.add(part_id.hex())
        return part_id

    def _locate(self, name: str) -> str:
        return f"{self._name}/parts/{name[0]}/{name}"

    def _download(self, name: str) -> bytes | None:
        data = self._storage.read(self._locate(name))
        return data if data is not None and sha256(data).hex() == name else None

    def _start(self, transfer: Callable[..., None], *arguments: object) -> None:
        self._tasks.append(self._pool.submit(transfer, *arguments))
        self._wait(leaving=4 * CONNECTIONS)  # This limits the memory, and finds an error early.

    def _wait(self, leaving: int = 0) -> None:
        while len(self._tasks) > leaving:
            self._tasks.popleft().result()
