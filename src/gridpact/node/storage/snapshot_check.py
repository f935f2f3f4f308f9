"""Verification of a snapshot's rows as they pass, in memory that does not grow with the ledger.

Hashes that are needed at the end wait in a temporary database. It gets no personal value or salt.
"""

import hashlib
import sqlite3
from collections import defaultdict
from collections.abc import Iterable, Mapping

import msgspec

from gridpact.core.codec import Wire, sha256
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Entry, owner_of
from gridpact.ledger.kernel.archive import ARCHIVE, Archive, ArchivedEntry, archive_key
from gridpact.ledger.kernel.blocks import Record
from gridpact.ledger.kernel.envelope import SALT_BYTES
from gridpact.ledger.kernel.snapshots import KeptDocument, Opening, SnapshotError, entry_of
from gridpact.ledger.kernel.statemap import compute_sorted_root, key_hash
from gridpact.ledger.kernel.trees import Frontier, leaf_hash
from gridpact.ledger.rules.keys import RULES
from gridpact.ledger.rules.statements import find_statement
from gridpact.ledger.rules.upgrades import rules_problem
from gridpact.node.storage.archive_check import open_archived_row

_SCRATCH = """
CREATE TABLE leaves (path BLOB, content BLOB);
CREATE TABLE committed (series TEXT PRIMARY KEY, tree BLOB) WITHOUT ROWID;
CREATE TABLE received (series TEXT PRIMARY KEY, tree BLOB) WITHOUT ROWID;
"""


class ArchiveTrees:
    """The Merkle frontiers of archived entries, which come in the order of their periods' trees."""

    def __init__(self, roots: Mapping[str, Wire]) -> None:
        """Expect the entries to which these values of the state commit, by key."""
        self._roots = roots
        self._frontiers: dict[str, Frontier] = defaultdict(Frontier)

    def add(self, row: ArchivedEntry) -> None:
        """Append an entry; raise SnapshotError if it is not the next of an archive."""
        key = archive_key(row.period)
        if key not in self._roots or row.index != self._frontiers[key].count:
            raise SnapshotError(f"an entry of {key} is missing or out of place")
        self._frontiers[key] = self._frontiers[key].append(row.compute_leaf())

    def finish(self) -> None:
        """Raise SnapshotError unless every archive is complete and matches its root."""
        for key, root in self._roots.items():
            if root != Archive(self._frontiers[key].count, list(self._frontiers[key].hashes)):
                raise SnapshotError(f"the entries of {key} do not match its root")


class SnapshotCheck:
    """Checks a snapshot's lists in the order of the file, and raises SnapshotError.

    No row is authentic before `finish` has returned.
    """

    def __init__(self) -> None:
        self._db = sqlite3.connect("")
        self._db.executescript(_SCRATCH)
        self._value_error: SnapshotError | None = None
        self._last_key = ""
        self._commitments = hashlib.sha256()
        self._openings = hashlib.sha256()
        self._closures: dict[str, Entry] = {}
        self._roots: dict[str, Wire] = {}
        self._archives = ArchiveTrees(self._roots)
        self._series = ""
        self._lines = Frontier()

    def close(self) -> None:
        """Delete the temporary database."""
        self._db.close()

    def open_values(self, rows: list[tuple[str, bytes]]) -> dict[str, Entry]:
        """Decode public entries."""
        if problem := rules_problem(dict(rows).get(RULES)):
            raise SnapshotError(problem)
        try:
            return self._open_entries((key, b"", value) for key, value in rows)
        except SnapshotError as error:
            # Newer rules would explain an unknown value, and their key may still follow.
            self._value_error = self._value_error or error
            return {}

    def finish_values(self) -> None:
        """End the public entries."""
        if self._value_error is not None:
            raise self._value_error
        self._last_key = ""

    def add_commitments(self, rows: list[tuple[str, bytes]]) -> None:
        """Note the commitments that the personal entries must open."""
        self._commitments.update(b"".join(map(msgspec.msgpack.encode, rows)))

    def open_personal(self, rows: list[Opening]) -> dict[str, Entry]:
        """Decode personal entries."""
        return self._open_entries((row.key, row.salt, row.value) for row in rows)

    def _open_entries(self, rows: Iterable[tuple[str, bytes, bytes]]) -> dict[str, Entry]:
        entries: dict[str, Entry] = {}
        leaves = []
        for key, salt, value in rows:
            # A namespace is public or personal, so no key can be in both lists.
            entry = entries[key] = entry_of(LEAVES, key, salt, value)
            if key <= self._last_key:
                raise SnapshotError(f"{key!r} appears twice or out of order")
            self._last_key = key
            content = entry.content()
            leaves.append((bytearray(key_hash(key.encode())), bytearray(content)))
            if salt:
                self._openings.update(msgspec.msgpack.encode((key, content)))
            if key.startswith("closure/"):
                self._closures[key] = entry
            elif key.startswith(f"{ARCHIVE}/"):
                self._roots[key] = entry.value
            self._expect_lines(key, entry)
        self._db.executemany("INSERT INTO leaves VALUES (?, ?)", leaves)
        return entries

    def finish_state(self, record: Record) -> None:
        """Compare the entries with their commitments, and with the record's market root."""
        if self._openings.digest() != self._commitments.digest():
            raise SnapshotError(
                "the openings in its private part do not match its public commitments; use another "
                "copy of the snapshot"
            )
        leaves = self._db.execute("SELECT * FROM leaves ORDER BY path")
        if compute_sorted_root(leaves) != record.market_root:
            raise SnapshotError(f"its values do not match the market root of block {record.height}")

    def add_lines(self, lines: list[KeptDocument]) -> None:
        """Hash lines into the trees of their series. An archived bill comes after its lines."""
        for line in lines:
            if line.series > self._series:
                self._finish_series()
                self._series = line.series
            is_next = line.series == self._series and line.index == self._lines.count
            is_owned = "/" in line.series and line.owner == owner_of(line.series)
            if not (is_next and is_owned and len(line.salt) == SALT_BYTES):
                raise _make_lines_error(line.series)
            self._lines = self._lines.append(leaf_hash(line.salt + line.data))

    def _finish_series(self) -> None:
        if self._lines.count:
            tree = _hash_tree(self._lines.count, self._lines.hashes)
            self._db.execute("INSERT INTO received VALUES (?, ?)", (self._series, tree))
        self._lines = Frontier()

    def _expect_lines(self, key: str, entry: Entry) -> None:
        if (statement := find_statement(entry.value)) is not None and statement.lines:
            tree = _hash_tree(statement.lines, statement.frontier)
            self._db.execute("INSERT OR IGNORE INTO committed VALUES (?, ?)", (key, tree))

    def add_archived(self, rows: list[ArchivedEntry]) -> None:
        """Hash archived entries into the trees of their periods."""
        for row in rows:
            self._archives.add(row)
            try:
                entry = open_archived_row(self._closures, row)
            except SnapshotError as error:
                raise SnapshotError(f"{archive_key(row.period)}: {error}") from error
            if entry is not None:
                self._expect_lines(row.key, entry)

    def finish(self) -> None:
        """Compare the archives with the state, and all lines with their bills."""
        self._archives.finish()
        self._finish_series()
        for tables in (("committed", "received"), ("received", "committed")):
            query = "SELECT * FROM {} EXCEPT SELECT * FROM {} ORDER BY series LIMIT 1"
            for series, _ in self._db.execute(query.format(*tables)).fetchall():
                raise _make_lines_error(series)


def _hash_tree(count: int, hashes: Iterable[bytes]) -> bytes:
    return sha256(msgspec.msgpack.encode((count, *hashes)))


def _make_lines_error(series: str) -> SnapshotError:
    return SnapshotError(f"documents of {series!r} are not the lines that the state commits to")
