"""Read access to the ledger's tables; `store` writes them."""

import contextlib
import hashlib
import sqlite3
import sys
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import takewhile
from pathlib import Path
from typing import Any, cast

import msgspec

from gridpact.core.codec import CodecError, decode
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import LineKind, Verdict
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.archive.types import ARCHIVED_NAMESPACES
from gridpact.ledger.kernel import Document, Entry
from gridpact.ledger.kernel.archive import ArchivedEntry
from gridpact.ledger.kernel.blocks import Receipt, Record, read_record, record_hash
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node.storage.archive_table import has_archive
from gridpact.node.storage.errors import store_errors
from gridpact.node.storage.line_tables import ROWS, count_lines, list_tables, select_lines
from gridpact.node.storage.rows import Base, EncodedEntry, StoredTransaction
from gridpact.node.storage.schema import damage_of
from gridpact.node.storage.writer_versions import Writer, last_writer, writers

_TRANSACTIONS = (
    "SELECT t.seq, t.height, t.id, t.envelope, p.sealed, t.verdict, t.postings_hash "
    "FROM transactions t LEFT JOIN private_payloads p USING (seq)"
)
_LIVE = (
    "SELECT key, x'' AS salt, value FROM state WHERE {0} UNION ALL "
    "SELECT key, salt, value FROM private_state WHERE {0}"
)
_ARCHIVED = "SELECT key, salt, value FROM private_archive WHERE ({0}) AND erased = x''"
TOTALS = (
    LineKind.PURCHASE,
    LineKind.SALE,
    LineKind.NETWORK_FEE,
    LineKind.GRID_IMPORT,
    LineKind.GRID_EXPORT,
    LineKind.LOST_DEPOSIT,
)
"""Order of the columns of `annual_totals`."""


_OF_CLOSED = (
    "owner IN (SELECT substr(key, 9) FROM base_state WHERE key LIKE 'closure/%') "
    "OR EXISTS (SELECT 1 FROM base_state WHERE key = 'handover')"
)
"""Personal records of participants whose accounts were closed before the base.

A frozen chain has handed all accounts over, so none of its records has a bill any more.
"""


class LedgerTables:
    """Read-only queries on one ledger's database."""

    def __init__(self, folder: Path, genesis: Genesis, connection: sqlite3.Connection) -> None:
        self.folder = folder
        self.genesis = genesis
        self._db = connection

    def _rows(self, query: str, *values: object) -> list[Any]:
        with store_errors(self.folder):
            return self._db.execute(query, values).fetchall()

    def stream_rows(self, query: str, *values: object) -> Iterator[Any]:
        """Yield the rows of a query one at a time."""
        with store_errors(self.folder):
            # `yield from` would close an abandoned cursor, which fails once the store is closed.
            for row in self._db.execute(query, values):  # noqa: UP028
                yield row

    def _value(self, query: str, *values: object) -> Any:
        """Return the first column of the first row; None where there is no row."""
        rows = self._rows(query, *values)
        return rows[0][0] if rows else None

    @property
    def is_initialised(self) -> bool:
        """Whether the state at height 0 is stored."""
        return bool(self._rows("SELECT 1 FROM meta WHERE key = 'store_version'"))

    @property
    def last_writer(self) -> str:
        """Version of gridpact that wrote last; empty when it is not known."""
        return last_writer(self._db)

    def writers(self) -> list[Writer]:
        """Return the versions of gridpact that opened the ledger to write, as far as known."""
        with store_errors(self.folder):
            return writers(self._db)

    def entries(
        self, known: Mapping[str, Entry] | None = None, encoded: Collection[str] = ()
    ) -> Iterator[tuple[str, Entry]]:
        """Read the live state, to which the last block commits; see `read_entries`.

        Args:
            encoded: large namespaces whose entries are each an `EncodedEntry`.
        """
        return self._decode_rows(self.stream_rows(_LIVE.format("true")), known or {}, encoded)

    def read_entries(
        self, known: Mapping[str, Entry] | None = None, only: str = ""
    ) -> Iterator[tuple[str, Entry]]:
        """Read live and archived entries, public and private.

        Args:
            known: entries that were read earlier; unchanged ones are not decoded again.
            only: the namespace to read, if not all.

        Raises:
            StoreError: a row does not decode as the type of its key.
        """
        # A namespace is one key or a prefix before a slash, and "0" follows "/" in ASCII.
        condition = "key = ?1 OR (key > ?1 || '/' AND key < ?1 || '0')" if only else "?1 = ''"
        return self._decode_rows(self._select_entries(only, condition, only), known or {})

    def _select_entries(
        self, prefix: str, condition: str, *values: str, columns: str = "*"
    ) -> list[Any]:
        """Select key, salt and value of the live and archived entries that meet a condition."""
        query = f"SELECT {columns} FROM ({_LIVE.format(condition)}"  # noqa: S608
        namespace, slash, _ = prefix.partition("/")
        if slash and namespace not in ARCHIVED_NAMESPACES:
            return self._rows(f"{query})", *values)
        # Use one read transaction, or a writer could create the archive table and move entries into
        # it between the check and the query.
        with self._read_transaction():
            if self._has_archive():
                query += f" UNION ALL {_ARCHIVED.format(condition)}"
            return self._rows(f"{query})", *values)

    def _read_transaction(self) -> contextlib.AbstractContextManager[None]:
        """Begin a read transaction unless one is open."""
        with store_errors(self.folder):
            return contextlib.nullcontext() if self._db.in_transaction else self.one_moment()

    def _has_archive(self) -> bool:
        with store_errors(self.folder):
            return has_archive(self._db)

    def _decode_rows(
        self, rows: Iterable[Any], known: Mapping[str, Entry], encoded: Collection[str] = ()
    ) -> Iterator[tuple[str, Entry]]:
        for name, salt, value in rows:
            # Two states of one ledger then share their keys. A damaged row may have any type.
            key = sys.intern(name) if known and isinstance(name, str) else name
            if (old := known.get(key)) and (old.salt, old.encoded) == (salt, value):
                yield key, old
                continue
            namespace = LEAVES.get(str(key).partition("/")[0])
            try:
                if namespace is None or not isinstance(value, bytes):
                    raise CodecError("the key prefix is unknown, or the value is not a blob")
                if namespace.name in encoded:
                    entry = EncodedEntry(self.folder, namespace.wire_type, salt, value)
                    yield key, cast("Entry", entry)
                else:
                    yield key, Entry(decode(namespace.wire_type, value), salt, -1, value)
            except CodecError as error:
                raise StoreError(f"{self.folder}: state row {key!r}: {error}") from error

    def encoded_value(self, key: str) -> bytes | None:
        """Return the canonical bytes of one live or archived value, or None."""
        encoded: bytes | None = self._value(
            "SELECT value FROM state WHERE key = ?1 UNION ALL "
            "SELECT value FROM private_state WHERE key = ?1",
            key,
        )
        if encoded is None and (archived := self.find_archived(key)):
            return archived.value
        return encoded

    def keys_with_prefix(self, prefix: str) -> list[str]:
        """Return the keys of live and archived entries that start with a prefix, sorted."""
        last = prefix + "\x7f"  # sorts after every character of a key
        rows = self._select_entries(prefix, "key BETWEEN ?1 AND ?2", prefix, last, columns="key")
        return sorted(key for (key,) in rows)

    def find_archived(self, key: str) -> ArchivedEntry | None:
        """Return an archived entry, or None if there is none or it is erased."""
        if key.partition("/")[0] not in ARCHIVED_NAMESPACES or not self._has_archive():
            return None
        rows = self._rows("SELECT * FROM private_archive WHERE key = ? AND erased = x''", key)
        return ArchivedEntry(*rows[0]) if rows else None

    def read_archive(self, period: str | None = None) -> list[ArchivedEntry]:
        """Return the archived entries of one period or of all, in order, including erased ones."""
        query = "SELECT * FROM private_archive WHERE ?1 IS NULL OR period = ?1 ORDER BY period, idx"
        rows = self._rows(query, period) if self._has_archive() else []
        return [ArchivedEntry(*row) for row in rows]

    def first_rows(self) -> dict[str, bytes]:
        """Return the state from which an audit starts if the ledger was restored from a snapshot.

        It holds the parties, meters, endorsements and deferred transactions (without payloads) as
        they were before the first stored block.
        """
        return dict(self._rows("SELECT key, value FROM first_state"))

    def base(self) -> Base | None:
        """Return the base, or None if replay starts at the genesis.

        Raises:
            StoreError: there is more than one base.
        """
        rows = self._rows("SELECT height, first, record, kept FROM base")
        if len(rows) > 1:
            raise StoreError(f"{self.folder}: the table base has {len(rows)} rows instead of one")
        return Base(*rows[0]) if rows else None

    def height(self) -> int:
        """Return the height of the last block; 0 before the first."""
        return self._value("SELECT max(height) FROM blocks") or 0

    def record_bytes(self, height: int) -> bytes | None:
        """Return the canonical bytes of a block's record."""
        data: bytes | None = self._value("SELECT record FROM blocks WHERE height = ?", height)
        return data

    def record(self, height: int) -> Record:
        """Return a block's record.

        Raises:
            InputError: there is no block at this height.
            StoreError: its row is corrupt.
        """
        data = self.record_bytes(height)
        if data is None:
            message = f"block {height} is not in this ledger, whose height is {self.height()}"
            raise InputError([Problem("height", message)])
        with suppress(CodecError):  # Only the error message needs the query for the last writer.
            return read_record(data)
        try:
            return read_record(data, self.last_writer)
        except CodecError as error:
            raise StoreError(f"{self.folder}: block {height}: {error}") from error

    def tip(self) -> tuple[int, bytes] | None:
        """Return the height and hash of the last block."""
        height = self.height()
        return (height, record_hash(self.record(height))) if height else None

    def last_filled(self) -> tuple[int, bytes] | None:
        """Return the height and hash of the last block that has transactions.

        Later blocks change no state and only prove its commit.
        """
        height = self._value("SELECT max(height) FROM transactions")
        return (height, record_hash(self.record(height))) if height else self.tip()

    def transactions(self, height: int) -> list[StoredTransaction]:
        """Return the transactions of a block in order."""
        query = f"{_TRANSACTIONS} WHERE t.height = ? ORDER BY t.seq"
        return [StoredTransaction(*row) for row in self._rows(query, height)]

    def all_transactions(self) -> Iterator[StoredTransaction]:
        """Read the transactions of all blocks in order."""
        with store_errors(self.folder):
            for row in self._db.execute(f"{_TRANSACTIONS} ORDER BY t.seq"):
                yield StoredTransaction(*row)

    def accepted_envelopes(self, after_height: int) -> Iterator[tuple[int, bytes]]:
        """Read the sequence number and envelope of each accepted transaction after a block."""
        query = (
            "SELECT seq, envelope FROM transactions WHERE height > ? AND verdict = ? "
            "ORDER BY height, seq"
        )
        with store_errors(self.folder):
            yield from self._db.execute(query, (after_height, int(Verdict.ACCEPTED)))

    def accepted_of_kinds(self, kinds: Iterable[int], after_height: int) -> list[StoredTransaction]:
        """Read the accepted transactions of some kinds after a block, in order."""
        return list(self.stream_accepted(kinds, after_height))

    def stream_accepted(
        self, kinds: Iterable[int], after_height: int, sender: str = ""
    ) -> Iterator[StoredTransaction]:
        """Yield the rows of `accepted_of_kinds` one at a time, optionally only one sender's."""
        # An envelope is an array whose kind and sender follow a byte of length and one of version.
        suffix = msgspec.msgpack.encode(sender) if sender else b""
        tags = [msgspec.msgpack.encode(int(kind)) + suffix for kind in kinds]
        is_wanted = " OR ".join(f"substr(t.envelope, 3, {len(tag)}) = ?" for tag in tags)
        query = (
            f"{_TRANSACTIONS} WHERE t.height > ? AND t.verdict = ? AND ({is_wanted}) "
            "ORDER BY t.height, t.seq"
        )
        rows = self.stream_rows(query, after_height, int(Verdict.ACCEPTED), *tags)
        return (StoredTransaction(*row) for row in rows)

    def sealed_payload(self, seq: int) -> bytes | None:
        """Return a transaction's sealed payload, or None if there is none or it was erased."""
        sealed: bytes | None = self._value("SELECT sealed FROM private_payloads WHERE seq = ?", seq)
        return sealed

    def public_rows(self, first: str, last: str) -> list[tuple[str, bytes]]:
        """Return the undecoded public entries, live or archived, in an inclusive range, sorted."""
        rows = self._select_entries("", "key BETWEEN ?1 AND ?2", first, last)
        return sorted((key, value) for key, salt, value in rows if not salt)

    def private_rows(self, namespace: str) -> dict[str, bytes]:
        """Return the undecoded live entries of a private namespace, by key."""
        query = "SELECT key, value FROM private_state WHERE key > ?1 || '/' AND key < ?1 || '0'"
        return dict(self.stream_rows(query, namespace))

    def find_transaction(self, transaction_id: bytes) -> tuple[int, Receipt] | None:
        """Return height and receipt of a transaction that is in a block."""
        query = (
            "SELECT height, id, verdict, postings_hash FROM transactions "
            "WHERE id = ? ORDER BY seq LIMIT 1"
        )
        for height, *receipt in self._rows(query, transaction_id):
            return height, Receipt(*receipt)
        return None

    def search_transaction(self, prefix: str) -> StoredTransaction | None:
        """Return the first transaction whose id starts with up to 64 hexadecimal digits."""
        bounds = (bytes.fromhex(prefix.ljust(64, digit)) for digit in "0f")
        rows = self._rows(f"{_TRANSACTIONS} WHERE t.id BETWEEN ? AND ? LIMIT 1", *bounds)
        return StoredTransaction(*rows[0]) if rows else None

    def search_block(self, prefix: str) -> int:
        """Return the height of the block whose hash starts with hexadecimal digits, or 0."""
        # Hashes are not stored, but each record contains its parent's, so SQLite can scan for it.
        whole_bytes = bytes.fromhex(prefix[: len(prefix) // 2 * 2])
        query = "SELECT height - 1 FROM blocks WHERE instr(record, ?) LIMIT 100"
        parents: list[int] = [row[0] for row in self._rows(query, whole_bytes)]
        for height in (self.height(), *parents):
            stored = self.record_bytes(height)
            if stored is not None and record_hash(self.record(height)).hex().startswith(prefix):
                return height
        return 0

    def events(self, height: int) -> list[tuple[str, int]]:
        """Return (subject, verdict) of the deferred transactions resolved at a block's barriers."""
        query = "SELECT subject, verdict FROM events WHERE height = ? ORDER BY seq"
        return self._rows(query, height)

    def documents(self, series: str, first: int = 0) -> list[Document]:
        """Return the personal records of one series, such as a bill's lines, from an index on."""
        with self._read_transaction(), store_errors(self.folder):
            return list(select_lines(self._db, "series = ?1", [series], first))

    def series_of(self, participant: str) -> list[str]:
        """Return the series in which a participant has personal records."""
        select = "SELECT DISTINCT series FROM {} WHERE owner = ?1"
        with self._read_transaction(), store_errors(self.folder):
            query = " UNION ".join(map(select.format, list_tables(self._db)))
            return [series for (series,) in self._rows(f"{query} ORDER BY series", participant)]

    def stream_lines(self, condition: str) -> Iterator[Document]:
        """Yield the lines that `count_lines` counts, in order; call it inside `one_moment`."""
        with store_errors(self.folder):
            yield from select_lines(self._db, condition)

    def count_lines(self, condition: str) -> int:
        """Count the personal records whose `series` and `owner` meet an SQL condition."""
        with self._read_transaction(), store_errors(self.folder):
            return count_lines(self._db, condition)

    def event_verdict(self, subject: str) -> int | None:
        """Return a deferred transaction's verdict; None if it is pending or not stored here."""
        # The subject has no index, and callers ask about recent transactions.
        query = "SELECT verdict FROM events WHERE subject = ? ORDER BY seq DESC LIMIT 1"
        result: int | None = self._value(query, subject)
        return result

    def events_after(self, height: int) -> dict[str, int]:
        """Return the verdicts of the deferred transactions that blocks after a height resolved."""
        # The height has no index, but the newest rows come first in this order.
        query = "SELECT height, subject, verdict FROM events ORDER BY seq DESC"
        rows = takewhile(lambda row: row[0] > height, self.stream_rows(query))
        return {subject: verdict for _, subject, verdict in rows}

    def annual_totals(self, participant: str) -> dict[str, dict[LineKind, int]]:
        """Return an erased participant's totals in nano-currency, by year and line kind."""
        query = "SELECT * FROM annual_totals WHERE participant = ? ORDER BY year"
        return {
            year: dict(zip(TOTALS, amounts, strict=True))
            for _, year, *amounts in self._rows(query, participant)
        }

    def events_until(self, height: int) -> int:
        """Count the stored verdicts of deferred transactions in blocks up to this height."""
        return int(self._value("SELECT count(*) FROM events WHERE height <= ?", height))

    def closed_documents(self) -> int:
        """Count the personal records of accounts closed before the block where replay starts."""
        return self.count_lines(_OF_CLOSED)

    def kept_hash(self, height: int) -> bytes:
        """Compute `Base.kept` from the rows, to detect corruption of data that no root covers.

        Args:
            height: the height of the base, whose rows are in `base_state`.
        """
        digest = hashlib.sha256()
        for query in (
            f"SELECT * FROM events WHERE height <= {height:d} ORDER BY seq",  # noqa: S608
            "SELECT * FROM annual_totals ORDER BY participant, year",
            "SELECT * FROM first_state ORDER BY key",
        ):
            with store_errors(self.folder):
                for row in self._db.execute(query):
                    digest.update(msgspec.msgpack.encode(row))
        with self._read_transaction():
            for line in self.stream_lines(_OF_CLOSED):
                row = (line.series, line.index, line.owner, line.salt, line.data)
                digest.update(msgspec.msgpack.encode(row))
        return digest.digest()

    def count(self, table: str) -> int:
        """Return how many rows a table has; for `private_documents`, packed lines count too."""
        if table == ROWS:
            return self.count_lines("true")
        return int(self._value(f"SELECT count(*) FROM {table}"))  # noqa: S608

    def damage(self) -> list[str]:
        """Return the structural problems of the database; see `damage_of`."""
        with store_errors(self.folder):
            return damage_of(self._db)

    def sizes(self) -> dict[str, int]:
        """Return the bytes of envelopes, of payloads, and of the folder."""
        with store_errors(self.folder):
            files = [path for path in self.folder.iterdir() if path.is_file()]
            store = sum(path.stat().st_size for path in files)
        return {
            "envelopes": self._value("SELECT sum(length(envelope)) FROM transactions") or 0,
            "payloads": self._value("SELECT sum(length(sealed)) FROM private_payloads") or 0,
            "store": store,
        }

    @contextlib.contextmanager
    def one_moment(self) -> Iterator[None]:
        """Hold a read transaction, so that all reads inside see one consistent snapshot."""
        with store_errors(self.folder):
            self._db.execute("BEGIN")
        try:
            yield
        finally:
            with contextlib.suppress(sqlite3.Error):
                self._db.execute("ROLLBACK")
