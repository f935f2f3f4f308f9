"""A community's heads and parts on a target.

Its folder there is `gridpact-ID`, with `heads/` and `parts/`. No file is ever rewritten: a head is
added once its parts are durable, and is deleted before them. A file that cannot be deleted is noted
for a later attempt, and counts as absent.
"""

import re
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from datetime import date, timedelta
from pathlib import Path
from secrets import token_bytes, token_hex

from gridpact.community.backups.targets.folder import FolderStorage
from gridpact.community.backups.targets.local_state import UNDELETED, read_undeleted
from gridpact.community.backups.targets.types import BusyError, Storage, Target, TargetError
from gridpact.core.codec import CodecError, decode, encode, sha256
from gridpact.core.text.translation import Message
from gridpact.node.office_copy.heads import Position, SignedHead
from gridpact.node.office_copy.store import GENERATION_DAYS, CopyStore, read_today

CONNECTIONS = 4
_SHARDS = "0123456789abcdef"
"""Parts are spread over folders, because a USB stick's folder holds only 10,000 long names."""
_FOLDER = re.compile(r"gridpact-[0-9a-f]{12}")
_HEAD, _PART = re.compile(r"\d{10}-[0-9a-f]{32}"), re.compile(r"[0-9a-f]{64}")


@contextmanager
def connect(target: Target, long_pauses_s: Sequence[float] = ()) -> Iterator[Storage]:
    """Open a target. With long pauses, each request waits for a busy server."""
    storage: Storage
    if target.is_server:
        from gridpact.community.backups.targets.webdav import WebDavStorage  # slow to import

        storage = WebDavStorage(target, long_pauses_s)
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
        raise TargetError(
            Message("The copy destination does not return what it was given. Choose another.")
        )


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
        self._undeleted = read_undeleted(cache.folder.parent) if cache else {}
        self._failed: list[str] = []
        """The paths that this connection has failed to delete."""
        # An expired generation has had its 30 days already.
        days = 0 if cache and cache.list_expired() else GENERATION_DAYS
        self._deadline = read_today() + timedelta(days)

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
        if (names := self._list_names(f"{self._name}/heads")) is None:
            raise TargetError(
                Message(
                    "The folder of the copy destination cannot be found. Attach its disk, or set "
                    "the destination again."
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
        self._delete([f"{self._name}/heads/{name}" for name in names])

    def scan_parts(self) -> None:
        """Ask the target which parts it has."""
        self.stored = set()
        for folder in (f"{self._name}/parts/{shard}" for shard in _SHARDS):
            if (names := self._list_names(folder)) is None:
                # The community's own folder is not created, in case its disk was just unplugged.
                self._storage.make_folder(f"{self._name}/parts")
                self._storage.make_folder(folder)
            self.stored.update(filter(_PART.fullmatch, names or ()))

    def verify_parts(self, names: Collection[str]) -> None:
        """Read these parts back, and delete the damaged ones, so that they are sent again."""
        damaged = []
        with suppress(BusyError):  # Otherwise a rate limit would end every attempt at this check.
            results = self._pool.map(lambda name: self._download(name) is not None, names)
            for name, is_intact in zip(names, results, strict=True):
                if not is_intact:
                    damaged.append(name)
        self.delete_parts(damaged)

    def delete_parts(self, names: Collection[str]) -> None:
        """Delete parts."""
        self._delete(list(map(self._locate, names)))
        self.stored = self.stored.difference(names)

    def repeat_deletions(self) -> None:
        """Delete the files that earlier connections could not."""
        self._delete([path for path in self._undeleted if path not in self._failed])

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

    def call_when_stored(self, callback: Callable[[], None]) -> None:
        """Call a function, in any thread, if the upload that was begun last succeeds."""
        self._tasks[-1].add_done_callback(
            lambda task: None if task.cancelled() or task.exception() else callback()
        )

    def _list_names(self, folder: str) -> list[str] | None:
        if (names := self._storage.list_names(folder)) is None:
            return None
        paths = {f"{folder}/{name}": name for name in names}
        gone = {path for path in self._undeleted if path.startswith(folder)} - paths.keys()
        self._note_undeleted({p: day for p, day in self._undeleted.items() if p not in gone})
        return [name for path, name in paths.items() if path not in self._undeleted]

    def _delete(self, paths: Sequence[str]) -> None:
        undeleted = self._undeleted | {p: self._undeleted.get(p, self._deadline) for p in paths}

        def delete(path: str) -> None:
            if len(self._failed) < CONNECTIONS:  # A target that deletes nothing costs little time.
                deadline = undeleted.pop(path)
                try:
                    self._storage.delete(path)
                except TargetError:
                    undeleted[path] = deadline  # It is last now, so that the others get their turn.
                    self._failed.append(path)

        for path in paths:
            self._start(delete, path)
        self._wait()
        self._note_undeleted(undeleted)

    def _note_undeleted(self, undeleted: dict[str, date]) -> None:
        if self._cache and list(undeleted) != list(self._undeleted):
            self._cache.write_state(UNDELETED, undeleted)
        self._undeleted = undeleted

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
