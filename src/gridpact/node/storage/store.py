"""Crash-safe ledger store: one SQLite file that always holds a whole number of blocks.

SQLite runs in WAL mode with synchronous FULL, and each block is one transaction with its state,
receipts and height. Rows have sequential ids and an index on hashes, because hashes as clustered
keys would scatter every write. `docs/reference/ledger-folder.md` describes the columns.
"""

import contextlib
import os
import shutil
import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from pathlib import Path

import msgspec

from gridpact.core.codec import encode
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, sync_folder, take_lock, write_durably
from gridpact.core.model import LineKind
from gridpact.core.version import __version__
from gridpact.ledger.app.application import BlockResult, Candidate, UndecodableTransaction
from gridpact.ledger.app.genesis_files import genesis_from_json, genesis_to_json
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Document, Entry, Privacy, owner_of
from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.ledger.kernel.blocks import Proposal, Record, record_hash
from gridpact.ledger.kernel.versions import version_problem
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import RULES
from gridpact.ledger.rules.upgrades import rules_problem
from gridpact.ledger.succession.types import HANDOVER
from gridpact.node.storage.archive_table import erase_archived, save_archived
from gridpact.node.storage.decision_table import first_proof, proof_at, save_proof
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.line_tables import list_tables, save_lines
from gridpact.node.storage.schema import SCHEMA, STORE_VERSION, STORE_VERSIONS
from gridpact.node.storage.tables import TOTALS, LedgerTables
from gridpact.node.storage.writer_versions import last_writer, note_writer

DATABASE = "ledger.sqlite"
GENESIS = "genesis.json"
LOCK = "lock"
CACHE = ".cache"
"""Folder for data that readers derive from the ledger. It may be deleted at any time."""
_NO_LEDGER_HINT = (
    "a run with the engine memory writes no ledger, so use another engine, such as embedded"
)
CACHE_KIB = 32_768
"""Writer's page cache. Index access is random, and a year's data exceeds the default of 2 MB."""
CHECKPOINT_PAGES = 8_000
"""WAL pages between checkpoints; large, because many blocks change the same index pages."""
WIPE_WAITS_MS = 2_000
"""How long `wipe` waits for readers before it asks the operator to close them."""
_blob = bytearray
"""`sqlite3` binds a bytearray directly, but searches for an adapter for each bytes object."""
_PUBLIC = Privacy.PUBLIC
"""Alias that avoids the slow enum attribute lookup for every row."""
_parse_genesis = lru_cache(maxsize=4)(genesis_from_json)
"""Cached genesis parser, because a web server opens its ledger several times for each page."""


class ErasureScope(msgspec.Struct, frozen=True):
    """The data to delete and to retain when a participant is erased."""

    participant: str
    payloads: list[int]
    """Sequence numbers of the transactions whose payloads are deleted."""
    totals: dict[str, dict[LineKind, int]]
    """Retained bill totals in nano-currency, by year and line kind."""


class LedgerStore(LedgerTables):
    """One ledger on disk. A writer holds the folder's lock; readers need none."""

    def __init__(self, folder: Path, genesis: Genesis, connection: sqlite3.Connection) -> None:
        super().__init__(folder, genesis, connection)
        self._lock: int | None = None
        self._next_seq = 1
        self._is_synced = True

    @classmethod
    def create(cls, folder: Path, genesis: Genesis) -> LedgerStore:
        """Create a new ledger.

        It is built in a temporary folder and renamed, so a crash leaves either none or all of it.

        Raises:
            InputError: the folder is not empty.
            StoreError: the folder cannot be written.
        """
        with _build_ledger(folder, genesis):
            pass
        return cls.open(folder)

    @classmethod
    def restored(
        cls,
        folder: Path,
        genesis: Genesis,
        record: Record,
        entries: Mapping[str, Entry],
        documents: Sequence[Document],
        first_state: Mapping[str, Entry],
        archive: Sequence[ArchivedEntry] = (),
    ) -> LedgerStore:
        """Create a ledger that continues from a snapshot; raises like `create`.

        Args:
            record: the record of the block to which the state belongs.
            entries: the state.
            documents: the personal records that the state commits to.
            first_state: see `first_rows`.
            archive: the archived entries that the state commits to.
        """
        with build_restored(folder, genesis, record) as db:
            save_entries(db, entries)
            save_first_state(db, first_state)
            save_lines(db, documents)
            save_archived(db, archive)
        return cls.open(folder)

    @classmethod
    def open(cls, folder: Path, *, writable: bool = True) -> LedgerStore:
        """Open an existing ledger.

        Raises:
            InputError: the ledger is missing or of an unsupported version.
            StoreError: it is locked by another process, unreadable or corrupt.
        """
        path = folder / GENESIS
        if not path.is_file() or not (folder / DATABASE).is_file():
            text = f"holds no ledger ({GENESIS} and {DATABASE} expected); {_NO_LEDGER_HINT}"
            # A run without a ledger has its own folder, and lacks only the subfolder.
            if not (folder.parent if folder.name == "ledger" else folder).is_dir():
                text = "holds no ledger, because there is no such folder; check the path"
            raise InputError([Problem(str(folder), text)])
        with store_errors(folder), contextlib.ExitStack() as stack:
            connection = _connect(folder / DATABASE, "rw" if writable else "ro")
            stack.callback(connection.close)
            genesis = _parse_genesis(path.read_bytes(), str(path), last_writer(connection))
            store = cls(folder, genesis, connection)
            stack.callback(store.close)
            store._begin(writable)
            stack.pop_all()
        return store

    def _begin(self, writable: bool) -> None:
        """Take the writer's lock, check the versions and find the next sequence number."""
        if writable:
            self._take_lock()
        problem = self._version_problem(writable)
        if problem:
            raise InputError([Problem(str(self.folder), problem)])
        last = self._db.execute("SELECT max(seq) FROM transactions").fetchone()[0]
        self._next_seq = (last or 0) + 1
        if writable and self.last_writer != __version__:
            with self._transaction():
                note_writer(self._db, self.height(), __version__)

    def _version_problem(self, writable: bool) -> str:
        """Return why the store or rules version is unsupported, or an empty string."""
        query = "SELECT value FROM meta WHERE key = 'store_version'"
        row = self._db.execute(query).fetchone()
        if row is None and writable:  # created, but not initialised yet
            return ""
        version = None if row is None else row[0]
        if version not in STORE_VERSIONS:
            return (
                version_problem("store version", version, STORE_VERSIONS, self.last_writer)
                or f"store version {version!r} is invalid: the ledger was never initialised, or is "
                "damaged"
            )
        rules = self._db.execute("SELECT value FROM state WHERE key = ?", (RULES,)).fetchone()
        return rules_problem(rules and rules[0], self.last_writer)

    def close(self) -> None:
        """Close the database and release the lock."""
        self._db.close()
        if not self._is_synced:
            with store_errors(self.folder), (self.folder / DATABASE).open("rb") as database:
                os.fsync(database.fileno())
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def sync_late(self) -> None:
        """Defer syncing until `close`, for runs in which only the final result matters.

        A killed process still loses no block, but a power failure may corrupt the ledger.
        """
        self._db.execute("PRAGMA synchronous = OFF")
        self._is_synced = False

    def save_initial(self, entries: dict[str, Entry | None]) -> None:
        """Store the state at height 0."""
        with store_errors(self.folder), self._transaction():
            save_entries(self._db, entries)
            self._db.execute("INSERT INTO meta VALUES ('store_version', ?)", (STORE_VERSION,))

    def save_block(
        self,
        proposal: Proposal,
        candidates: Sequence[Candidate | UndecodableTransaction],
        result: BlockResult,
        proof: bytes = b"",
    ) -> None:
        """Store a block atomically and durably, with its commit proof if it has one.

        Raises:
            StoreError: the disk is full or read-only, or the database corrupt; nothing was changed.
        """
        height = proposal.height
        first = self._next_seq
        with store_errors(self.folder), self._transaction():
            self._db.execute("INSERT INTO blocks VALUES (?, ?)", (height, encode(result.record)))
            self._db.executemany(
                "INSERT INTO transactions VALUES (?, ?, ?, ?, ?, ?)",
                [
                    (
                        first + i,
                        height,
                        _blob(receipt.transaction),
                        _blob(proposal.transactions[i]),
                        receipt.verdict,
                        _blob(receipt.postings_hash),
                    )
                    for i, receipt in enumerate(result.receipts)
                ],
            )
            self._db.executemany(
                "INSERT INTO private_payloads VALUES (?, ?)",
                [
                    (first + i, _blob(candidate.sealed))
                    for i, candidate in enumerate(candidates)
                    if isinstance(candidate, Candidate) and candidate.sealed
                ],
            )
            self._db.executemany(
                "INSERT INTO events (height, subject, verdict) VALUES (?, ?, ?)",
                [(height, event.subject, event.verdict) for event in result.events],
            )
            save_lines(self._db, result.documents)
            save_entries(self._db, result.changes)
            save_archived(self._db, result.archived)
            # A closure deletes the member's live entries, and its archived ones go with them.
            closures = (key for key in result.changes if key.startswith("closure/"))
            erase_archived(self._db, map(owner_of, closures))
            if HANDOVER in result.changes:  # the archives go to the successor, with their roots
                self._db.execute("DROP TABLE IF EXISTS private_archive")
            if proof:
                save_proof(self._db, height, proof)
        # Advanced only after the commit, so a failed write leaves no gap in the sequence.
        self._next_seq = first + len(result.receipts)

    def decision_proof(self, height: int) -> bytes:
        """Return a block's commit proof; empty if its engine produces none."""
        with store_errors(self.folder):
            return proof_at(self._db, height)

    def is_unproved(self) -> bool:
        """Return whether the last block still needs an empty successor, whose commit proves it."""
        last = self.last_filled()
        return last is not None and last == self.tip() and bool(self.decision_proof(last[0]))

    def next_proof(self, height: int) -> bytes:
        """Return the first commit proof at or above a height; empty if there is none."""
        with store_errors(self.folder):
            return first_proof(self._db, height)

    def forget(self, forgetting: ErasureScope, base: tuple[int, bytes]) -> None:
        """Atomically delete a participant's rows and make replay start after the last block.

        The deleted bytes remain in the files until `wipe`.

        Args:
            base: the height and hash of the last block.
        """
        with store_errors(self.folder):
            self._db.execute("PRAGMA secure_delete = ON")
            with self._transaction():
                self._db.executemany(
                    "DELETE FROM private_payloads WHERE seq = ?",
                    [(seq,) for seq in forgetting.payloads],
                )
                for table in list_tables(self._db):
                    query = f"DELETE FROM {table} WHERE owner = ?"  # noqa: S608
                    self._db.execute(query, (forgetting.participant,))
                self._db.executemany(
                    "INSERT INTO annual_totals VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
                    [
                        (forgetting.participant, year, *(amounts[kind] for kind in TOTALS))
                        for year, amounts in sorted(forgetting.totals.items())
                    ],
                )
                before = self.base()
                _set_base(
                    self._db, self, base[0], before.first if before is not None else 1, base[1]
                )

    def wipe(self) -> None:
        """Rewrite the database and truncate its WAL, so that no file retains deleted rows.

        Raises:
            StoreError: another program is reading the ledger, or the disk is full.
        """
        self.vacuum()
        is_truncated = self.truncate_log(WIPE_WAITS_MS)
        with store_errors(self.folder):
            delete_cache(self.folder)
        if not is_truncated:
            raise StoreError(
                f"{self.folder}: another program is reading this ledger, so deleted data is still "
                "in its write-ahead log; close it and run the same command again"
            )

    def vacuum(self) -> None:
        """Rewrite all pages. The old ones remain in the files until `truncate_log` succeeds."""
        with store_errors(self.folder):
            self._db.execute("PRAGMA secure_delete = ON")
            self._db.execute("VACUUM")

    def truncate_log(self, wait_ms: int) -> bool:
        """Move the WAL into the database and empty it; return False if a reader prevents that."""
        with store_errors(self.folder):
            (before_ms,) = self._db.execute("PRAGMA busy_timeout").fetchone()
            self._db.execute(f"PRAGMA busy_timeout = {wait_ms}")
            busy, _, _ = self._db.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
            self._db.execute(f"PRAGMA busy_timeout = {before_ms}")
        return not busy

    @contextlib.contextmanager
    def _transaction(self) -> Iterator[None]:
        self._db.execute("BEGIN IMMEDIATE")
        try:
            yield
            self._db.execute("COMMIT")
        except BaseException:
            with contextlib.suppress(sqlite3.Error):
                self._db.execute("ROLLBACK")
            raise

    def _take_lock(self) -> None:
        self._lock = os.open(self.folder / LOCK, os.O_RDWR | os.O_CREAT, 0o644)
        if not take_lock(self._lock):
            self._db.close()
            os.close(self._lock)
            self._lock = None
            raise StoreError(f"{self.folder}: another process writes this ledger; stop it first")


def save_entries(db: sqlite3.Connection, changes: Mapping[str, Entry | None]) -> None:
    """Write or delete state entries, inside the caller's database transaction."""
    public, private = [], []
    deletions: dict[bool, list[tuple[str]]] = {True: [], False: []}
    for key in sorted(changes):  # Neighbouring keys share their pages.
        entry = changes[key]
        is_public = LEAVES[key.partition("/")[0]].privacy is _PUBLIC
        if entry is None:
            deletions[is_public].append((key,))
        elif is_public:
            public.append((key, _blob(entry.encoded)))
        else:
            private.append((key, _blob(entry.salt), _blob(entry.encoded)))
    db.executemany("REPLACE INTO state VALUES (?, ?)", public)
    db.executemany("REPLACE INTO private_state VALUES (?, ?, ?)", private)
    db.executemany("DELETE FROM state WHERE key = ?", deletions[True])
    db.executemany("DELETE FROM private_state WHERE key = ?", deletions[False])


def save_first_state(db: sqlite3.Connection, entries: Mapping[str, Entry]) -> None:
    """Add entries to the first state of a ledger that is being restored."""
    rows = [(key, entry.encoded) for key, entry in entries.items()]
    db.executemany("INSERT INTO first_state VALUES (?, ?)", rows)


def _set_base(
    db: sqlite3.Connection, tables: LedgerTables, height: int, first: int, record: bytes
) -> None:
    """Make the current state the base from which replay starts."""
    for table in ("base_state", "private_base_state"):
        source = table.replace("base_", "")
        db.execute(f"DELETE FROM {table}")  # noqa: S608
        db.execute(f"INSERT INTO {table} SELECT * FROM {source}")  # noqa: S608
    kept = tables.kept_hash(height)
    db.execute("DELETE FROM base")
    db.execute("INSERT INTO base VALUES (?, ?, ?, ?)", (height, first, record, kept))


@contextlib.contextmanager
def build_restored(folder: Path, genesis: Genesis, record: Record) -> Iterator[sqlite3.Connection]:
    """Yield an empty database for a snapshot's rows, and then make it a ledger atomically."""
    with _build_ledger(folder, genesis) as db:
        db.execute("INSERT INTO meta VALUES ('store_version', ?)", (STORE_VERSION,))
        db.execute("INSERT INTO blocks VALUES (?, ?)", (record.height, encode(record)))
        note_writer(db, record.height, __version__)
        yield db
        tables = LedgerTables(folder, genesis, db)
        _set_base(db, tables, record.height, record.height + 1, record_hash(record))


@contextlib.contextmanager
def _build_ledger(folder: Path, genesis: Genesis) -> Iterator[sqlite3.Connection]:
    """Yield a database in a hidden folder, which is renamed on success and deleted otherwise."""
    with store_errors(folder), contextlib.ExitStack() as cleanup:
        if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
            raise InputError([Problem(str(folder), "is not empty; choose a new folder")])
        aside = folder.with_name(f".{folder.name}.new")
        if aside.exists():
            shutil.rmtree(aside)
        aside.mkdir(parents=True)
        cleanup.callback(shutil.rmtree, aside, ignore_errors=True)
        write_durably(aside / GENESIS, genesis_to_json(genesis))
        # Payloads reveal personal consumption. SQLite gives its WAL file the same mode.
        write_durably(aside / DATABASE, b"", OWNER_ONLY)
        with contextlib.closing(sqlite3.connect(aside / DATABASE, isolation_level=None)) as db:
            # Nothing is ever rolled back here, and a log would need as much disk as the ledger.
            db.executescript(
                f"PRAGMA journal_mode = OFF; PRAGMA synchronous = FULL; BEGIN; {SCHEMA}"
            )
            yield db
            db.execute("COMMIT")
            db.execute("PRAGMA journal_mode = WAL").fetchall()
        # Sync the contents, rename, then sync the parent, so the name never precedes the data.
        sync_folder(aside)
        aside.rename(folder)
        sync_folder(folder.parent)


def delete_cache(folder: Path) -> None:
    """Delete the derived data in a ledger's folder, which may describe an erased participant."""
    for path in (folder / CACHE).glob("*"):
        path.unlink(missing_ok=True)


def _connect(path: Path, mode: str) -> sqlite3.Connection:
    """Open a connection with explicit transactions; `mode` is SQLite's ro, rw or rwc.

    On a read-only medium, a database without a WAL file must be opened as immutable.
    """
    uri = f"{path.resolve().as_uri()}?mode={mode}"
    has_log = path.with_name(path.name + "-wal").exists()
    if mode == "ro" and not has_log and not os.access(path.parent, os.W_OK):
        uri += "&immutable=1"
    connection = sqlite3.connect(uri, uri=True, isolation_level=None, timeout=10)
    if mode != "ro":
        connection.execute("PRAGMA journal_mode = WAL")
        connection.execute("PRAGMA synchronous = FULL")
        connection.execute(f"PRAGMA cache_size = -{CACHE_KIB}")
        connection.execute(f"PRAGMA wal_autocheckpoint = {CHECKPOINT_PAGES}")
    return connection
