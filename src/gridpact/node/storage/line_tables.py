"""The two tables of the lines of bills and statements: single rows, and compressed packs.

A block that adds a few lines to a series appends a row for each. Whenever the series passes a
multiple of `PACK_EVERY` lines, its rows and the block's lines become one pack. So a day that
settles in one block is one pack for each member, and no line is compressed twice.

The table of packs is created with the first pack. That raises the store's version, because an
older release would overlook these lines.
"""

import sqlite3
import zlib
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

import msgspec

from gridpact.ledger.kernel import Document
from gridpact.ledger.kernel.envelope import SALT_BYTES

ROWS = "private_documents"
PACKS = "private_document_packs"
# Unlike a table WITHOUT ROWID, this one keeps its large values out of the tree of keys.
CREATE = """CREATE TABLE private_document_packs (
  series TEXT NOT NULL, idx INTEGER NOT NULL, owner TEXT NOT NULL, lines INTEGER NOT NULL,
  data BLOB NOT NULL, PRIMARY KEY (series, idx))"""
PACKS_VERSION = 3
"""Version of a store that has packs."""
PACK_EVERY = 32
"""A larger number compresses better, but leaves more single rows at the end of each series."""
_UNPACKED_BYTES_MAX = 2**24
"""Limit on the decompressed size of a pack, since an audit reads ledgers that it does not trust."""
_CHECKSUM_BYTES = 4
_ZLIB_LEVEL = 3
_decode_values = msgspec.msgpack.Decoder(list[bytes]).decode


def has_packs(db: sqlite3.Connection) -> bool:
    """Return whether the table of packs exists."""
    query = "SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name = ?"
    return bool(db.execute(query, (PACKS,)).fetchone()[0])


def list_tables(db: sqlite3.Connection) -> list[str]:
    """Return the tables with lines. Each has the columns `series` and `owner`."""
    return [ROWS, PACKS] if has_packs(db) else [ROWS]


def save_lines(db: sqlite3.Connection, lines: Iterable[Document]) -> None:
    """Append lines to their series, inside the caller's database transaction."""
    by_series: dict[str, list[Document]] = defaultdict(list)
    for line in lines:
        by_series[line.series].append(line)
    single: list[Document] = []
    for added in by_series.values():
        is_due = added[0].index % PACK_EVERY + len(added) >= PACK_EVERY
        if not (is_due and _save_pack(db, added)):
            single += added
    # `sqlite3` binds a bytearray directly, but searches for an adapter for each bytes object.
    db.executemany(
        "INSERT INTO private_documents VALUES (?, ?, ?, ?, ?)",
        [(d.series, d.index, d.owner, bytearray(d.salt), bytearray(d.data)) for d in single],
    )


def _save_pack(db: sqlite3.Connection, added: list[Document]) -> bool:
    """Store a series' single rows and new lines as one pack; return False if they form none."""
    series = added[0].series
    query = "SELECT owner, series, idx, salt, data FROM private_documents WHERE series = ?"
    lines = [Document(*row) for row in db.execute(f"{query} ORDER BY idx", (series,))] + added
    first = added[-1].index + 1 - len(lines)
    owner = added[0].owner
    # Damaged rows stay as they are, for the audit to find.
    is_regular = all(
        line.index == index
        and line.owner == owner
        and type(line.salt) is type(line.data) is bytes
        and len(line.salt) == SALT_BYTES
        for index, line in enumerate(lines, first)
    )
    values = msgspec.msgpack.encode([line.data for line in lines])
    if not is_regular or len(values) > _UNPACKED_BYTES_MAX:
        return False
    if not has_packs(db):
        db.execute(CREATE)
        db.execute("UPDATE meta SET value = ? WHERE key = 'store_version'", (PACKS_VERSION,))
    body = b"".join([line.salt for line in lines]) + zlib.compress(values, _ZLIB_LEVEL)
    pack = (series, first, owner, len(lines), _compute_checksum(body) + body)
    db.execute("INSERT INTO private_document_packs VALUES (?, ?, ?, ?, ?)", pack)
    db.execute("DELETE FROM private_documents WHERE series = ?", (series,))
    return True


def _compute_checksum(body: bytes) -> bytes:
    """Return a pack's CRC-32, which also covers the padding bits that zlib ignores."""
    return zlib.crc32(body).to_bytes(_CHECKSUM_BYTES, "big")


def _unpack(owner: str, series: str, first: int, count: int, data: bytes) -> list[Document]:
    try:
        body = data[_CHECKSUM_BYTES:]
        unpacked = zlib.decompressobj().decompress(body[count * SALT_BYTES :], _UNPACKED_BYTES_MAX)
        values = _decode_values(unpacked)
        if len(values) == count and data.startswith(_compute_checksum(body)):
            return [
                Document(
                    owner, series, first + n, body[n * SALT_BYTES : (n + 1) * SALT_BYTES], value
                )
                for n, value in enumerate(values)
            ]
    except zlib.error, msgspec.MsgspecError, TypeError:  # SQLite does not enforce types.
        pass
    raise sqlite3.DatabaseError(f"the documents of {series!r} from {first} on cannot be unpacked")


def select_lines(
    db: sqlite3.Connection, condition: str, values: Sequence[str] = (), first: int = 0
) -> Iterator[Document]:
    """Yield lines by series and index, inside the caller's read transaction.

    Args:
        condition: SQL on `series` and `owner`, with numbered parameters for `values`.
        first: the lowest index wanted.

    Raises:
        sqlite3.DatabaseError: a pack is damaged.
    """
    bound = f"?{len(values) + 1}"
    query = (
        f"SELECT owner, series, idx, salt, data, NULL FROM {ROWS} "  # noqa: S608
        f"WHERE ({condition}) AND idx >= {bound}"
    )
    if has_packs(db):
        query += (
            f" UNION ALL SELECT owner, series, idx, NULL, data, lines FROM {PACKS} "  # noqa: S608
            f"WHERE ({condition}) AND idx + lines > {bound}"
        )
    # SQLite merges the two primary keys, so no personal value reaches a temporary file.
    rows = db.execute(f"{query} ORDER BY series, idx", (*values, first))
    for owner, series, index, salt, data, count in rows:
        if count is None:
            yield Document(owner, series, index, salt, data)
        else:
            lines = _unpack(owner, series, index, count, data)
            yield from [line for line in lines if line.index >= first] if index < first else lines


def count_lines(db: sqlite3.Connection, condition: str) -> int:
    """Count the lines whose `series` and `owner` meet an SQL condition."""
    query = f"SELECT (SELECT count(*) FROM {ROWS} WHERE {condition})"  # noqa: S608
    if has_packs(db):
        # A surplus pack must change the count, even if it claims to be empty.
        query += f" + (SELECT total(max(lines, 1)) FROM {PACKS} WHERE {condition})"  # noqa: S608
    return int(db.execute(query).fetchone()[0])
