"""State sync: chunked ledger snapshots for a validator that starts without a ledger.

A snapshot contains personal values, because execution needs them. CometBFT serves chunks to every
connected peer, so `peer_filter` admits only validators with a seat.

A received snapshot is accepted only if its block hash matches the app hash that CometBFT's light
client has verified.
"""

import hashlib
import os
import shutil
import threading
from collections.abc import Callable
from pathlib import Path

from gridpact.core.codec import sha256
from gridpact.core.errors import GridpactError, InputError
from gridpact.core.files import OWNER_ONLY, sync_folder
from gridpact.core.log import get_logger
from gridpact.node.cometbft import messages as abci
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.snapshot import SnapshotReceiver, begin_restore
from gridpact.node.storage.snapshot_writer import write_snapshot
from gridpact.node.storage.store import DATABASE, LedgerStore

FORMAT = 1
CHUNK_BYTES = 4 * 2**20
CHUNKS_MAX = 100_000
"""An offer has the hash of each chunk, and CometBFT limits it to 4 MB. This allows 390 GiB."""
BACKGROUND_BYTES = 8 * 2**20
"""Size of a ledger from which blocks continue while its snapshot is written."""
KEPT = 3
"""Number of snapshots retained, so that a newcomer can finish while new ones are taken."""
PROOF_BLOCKS = 2
"""Number of blocks above a snapshot that CometBFT needs to verify it."""
_HASH_BYTES = 32

_log = get_logger(__name__)


def make_tick(height: int) -> bytes:
    """Return a mempool entry that makes an idle CometBFT produce empty blocks up to this height.

    It is never proposed, and the mempool evicts it at that height.
    """
    return b"tick %d" % height


class Snapshots:
    """Takes, serves and restores the snapshots in a folder."""

    def __init__(self, folder: Path, every: int, restored: Callable[[Path, int], None]) -> None:
        """Configure the snapshot folder.

        Args:
            every: the number of ledger blocks between snapshots; 0 disables them.
            restored: called with the restored ledger's folder and CometBFT's height.
        """
        self._folder = folder
        self._every = every
        self._restored = restored
        self._wanted: abci.RequestOfferSnapshot | None = None
        self._receiver: SnapshotReceiver | None = None
        self._next_index = 0
        self._writer: threading.Thread | None = None
        self._writer_height = 0
        self._files_lock = threading.Lock()
        """Held while the folder's files are renamed, deleted or opened for a peer."""
        self._descriptions: dict[int, abci.Snapshot] = {}
        self.applied = 0
        """Number of chunks received, which shows the progress of a state sync."""

    @property
    def is_enabled(self) -> bool:
        """Whether this validator takes and serves snapshots."""
        return self._every > 0

    def is_due(self, ledger_height: int) -> bool:
        """Return whether a regular snapshot follows this ledger block."""
        return self.is_enabled and ledger_height % self._every == 0

    def take(self, ledger: Path, height: int) -> None:
        """Begin to store a ledger's state under CometBFT's height, unless one is being stored."""
        if self.list_unfinished():
            return
        begun = threading.Event()
        self._writer = threading.Thread(
            target=self._write, args=(ledger, height, begun), daemon=True
        )
        self._writer_height = height
        self._writer.start()
        begun.wait()
        if (ledger / DATABASE).stat().st_size < BACKGROUND_BYTES:
            self._writer.join()

    def _write(self, ledger: Path, height: int, begun: threading.Event) -> None:
        """Write a snapshot and delete the oldest. A `delete_all` meanwhile makes it fail."""
        partial = self._folder / "partial"
        try:
            with store_errors(self._folder):
                self._folder.mkdir(exist_ok=True, mode=0o700)
                partial.touch(OWNER_ONLY)
                with partial.open("wb") as file:
                    write_snapshot(ledger, file, begun=begun.set)
                    os.fsync(file.fileno())
                description = _describe_file(partial, height)
                with self._files_lock:
                    partial.replace(self._path(height))
                    sync_folder(self._folder)
                    self._descriptions[height] = description
                    for old in self.list_heights()[:-KEPT]:
                        self._path(old).unlink()
                        self._descriptions.pop(old, None)
        except GridpactError as error:
            _log.warning("no snapshot", reason=str(error))
            with self._files_lock:
                partial.unlink(missing_ok=True)
        finally:
            begun.set()

    def list_unfinished(self) -> list[int]:
        """Return the CometBFT height of the snapshot that is being written, if there is one."""
        return [self._writer_height] if self._writer and self._writer.is_alive() else []

    def list_heights(self) -> list[int]:
        """Return the CometBFT heights of the snapshots on offer, in ascending order."""
        paths = self._folder.glob("*.snapshot") if self.is_enabled else ()
        return sorted(int(path.stem) for path in paths if path.stem.isdigit())

    def delete_all(self) -> None:
        """Durably delete all snapshots, even partly written or partly received ones."""
        self.abandon_restore()
        with self._files_lock:
            self._descriptions.clear()
            if self._folder.exists():
                shutil.rmtree(self._folder)
                sync_folder(self._folder.parent)

    def abandon_restore(self) -> None:
        """Forget the accepted offer, and delete what its chunks have stored so far."""
        if self._receiver is not None:
            self._receiver.close()
        self._wanted = self._receiver = None
        self._next_index = 0

    def on_offer(self) -> abci.ResponseListSnapshots:
        """List the snapshots available to peers."""
        with self._files_lock:
            return abci.ResponseListSnapshots(tuple(self._describe(h) for h in self.list_heights()))

    def chunk(self, request: abci.RequestLoadSnapshotChunk) -> abci.ResponseLoadSnapshotChunk:
        """Return a snapshot chunk, or an empty one if it is not available."""
        path = self._path(request.height)
        with self._files_lock:
            if request.format != FORMAT or request.chunk >= CHUNKS_MAX or not path.is_file():
                return abci.ResponseLoadSnapshotChunk()
            with path.open("rb") as file:
                file.seek(request.chunk * CHUNK_BYTES)
                return abci.ResponseLoadSnapshotChunk(file.read(CHUNK_BYTES))

    def offer(self, request: abci.RequestOfferSnapshot, store: LedgerStore) -> abci.ResponseResult:
        """Accept or reject an offered snapshot; only an empty ledger can be restored."""
        snapshot = request.snapshot
        if store.height():
            return abci.ResponseResult(abci.ABORT)
        if snapshot.format != FORMAT:
            return abci.ResponseResult(abci.REJECT_FORMAT)
        if (
            not 1 <= snapshot.chunks <= CHUNKS_MAX
            or len(snapshot.metadata) != snapshot.chunks * _HASH_BYTES
            or len(request.app_hash) != _HASH_BYTES
        ):
            return abci.ResponseResult(abci.REJECT_SNAPSHOT)
        self.abandon_restore()
        self._wanted = request
        return abci.ResponseResult(abci.ACCEPT)

    def apply(
        self, request: abci.RequestApplySnapshotChunk, store: LedgerStore
    ) -> abci.ResponseApplySnapshotChunk:
        """Verify and store the next chunk; after the last one, adopt the restored ledger."""
        wanted = self._wanted
        if wanted is None or request.index != self._next_index:
            return abci.ResponseApplySnapshotChunk(abci.ABORT)
        at = request.index * _HASH_BYTES
        if sha256(request.chunk) != wanted.snapshot.metadata[at : at + _HASH_BYTES]:
            _log.warning("snapshot chunk damaged", index=request.index, sender=request.sender)
            again, senders = (request.index,), (request.sender,) if request.sender else ()
            return abci.ResponseApplySnapshotChunk(abci.RETRY_CHUNK, again, senders)
        self._next_index += 1
        self.applied += 1
        folder = self._folder.with_name(f"{store.folder.name}.restored")
        if self._receiver is None:
            shutil.rmtree(folder, ignore_errors=True)
            where = f"snapshot {wanted.snapshot.height} of {request.sender}"
            root = wanted.app_hash.hex()
            self._receiver = begin_restore(folder, where=where, genesis=store.genesis, root=root)
        try:
            self._receiver.add(request.chunk)
            if self._next_index < wanted.snapshot.chunks:
                return abci.ResponseApplySnapshotChunk(abci.ACCEPT)
            self._receiver.finish()
        except InputError as error:
            _log.warning("snapshot rejected", reason=str(error))
            self.abandon_restore()
            return abci.ResponseApplySnapshotChunk(abci.REJECT_APPLIED)
        self._wanted = self._receiver = None
        self._restored(folder, wanted.snapshot.height)
        return abci.ResponseApplySnapshotChunk(abci.ACCEPT)

    def _path(self, height: int) -> Path:
        return self._folder / f"{height}.snapshot"

    def _describe(self, height: int) -> abci.Snapshot:
        # Any peer can ask for the list, so a file is hashed only once.
        if height not in self._descriptions:
            self._descriptions[height] = _describe_file(self._path(height), height)
        return self._descriptions[height]


def _describe_file(path: Path, height: int) -> abci.Snapshot:
    whole, hashes = hashlib.sha256(), []
    with path.open("rb") as file:
        while chunk := file.read(CHUNK_BYTES):
            whole.update(chunk)
            hashes.append(sha256(chunk))
    return abci.Snapshot(height, FORMAT, len(hashes), whole.digest(), b"".join(hashes))
