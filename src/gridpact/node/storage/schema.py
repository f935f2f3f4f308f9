"""Schema of the ledger's database; `docs/reference/ledger-folder.md` describes the columns."""

import sqlite3
from functools import cache

from gridpact.ledger.kernel.versions import is_newer, newer_gridpact
from gridpact.node.storage import archive_table, line_tables
from gridpact.node.storage.decision_table import TABLE as PROOFS
from gridpact.node.storage.decision_table import wrong_proofs
from gridpact.node.storage.writer_versions import CREATE, TABLE, last_writer, wrong_writers

STORE_VERSION = 2
"""Version of a new store, until it gets its first pack of lines."""
STORE_VERSIONS = (STORE_VERSION, line_tables.PACKS_VERSION)

SCHEMA = f"""
CREATE TABLE meta (key TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE blocks (height INTEGER PRIMARY KEY, record BLOB NOT NULL);
CREATE TABLE transactions (
  seq INTEGER PRIMARY KEY, height INTEGER NOT NULL, id BLOB NOT NULL, envelope BLOB NOT NULL,
  verdict INTEGER NOT NULL, postings_hash BLOB NOT NULL);
CREATE INDEX transactions_by_id ON transactions (id);
CREATE INDEX transactions_by_height ON transactions (height);
CREATE TABLE events (
  seq INTEGER PRIMARY KEY, height INTEGER NOT NULL, subject TEXT NOT NULL,
  verdict INTEGER NOT NULL);
CREATE TABLE state (key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE private_state (
  key TEXT PRIMARY KEY, salt BLOB NOT NULL, value BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE private_payloads (seq INTEGER PRIMARY KEY, sealed BLOB NOT NULL);
CREATE TABLE private_documents (
  series TEXT NOT NULL, idx INTEGER NOT NULL, owner TEXT NOT NULL, salt BLOB NOT NULL,
  data BLOB NOT NULL, PRIMARY KEY (series, idx)) WITHOUT ROWID;
CREATE TABLE base (
  height INTEGER PRIMARY KEY, first INTEGER NOT NULL, record BLOB NOT NULL, kept BLOB NOT NULL);
CREATE TABLE base_state (key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE private_base_state (
  key TEXT PRIMARY KEY, salt BLOB NOT NULL, value BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE first_state (key TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE annual_totals (
  participant TEXT NOT NULL, year TEXT NOT NULL, purchases_nano INTEGER NOT NULL,
  sales_nano INTEGER NOT NULL, fees_nano INTEGER NOT NULL, grid_import_nano INTEGER NOT NULL,
  grid_export_nano INTEGER NOT NULL, lost_deposits_nano INTEGER NOT NULL,
  PRIMARY KEY (participant, year)) WITHOUT ROWID;
{CREATE}"""


def schema_of(db: sqlite3.Connection) -> list[tuple[str, ...]]:
    """Return a database's schema, except for the optional table of commit proofs."""
    query = "SELECT type, name, tbl_name, coalesce(sql, '') FROM sqlite_master WHERE tbl_name != ?"
    return sorted(db.execute(query, (PROOFS,)))


@cache
def expected_schema(has_packs: bool = False) -> list[tuple[str, ...]]:
    """Return the schema of this release."""
    db = sqlite3.connect(":memory:")
    try:
        db.executescript(SCHEMA + line_tables.CREATE if has_packs else SCHEMA)
        return schema_of(db)
    finally:
        db.close()


def damage_of(db: sqlite3.Connection) -> list[str]:
    """Return the structural problems of a database: pages, schema, types and row numbers."""
    problems = [row[0] for row in db.execute("PRAGMA integrity_check(20)")]
    problems = [] if problems == ["ok"] else [f"database: {text}" for text in problems]
    has_packs = line_tables.has_packs(db)
    defined, expected = schema_of(db), expected_schema(has_packs)
    older = [row for row in expected if row[2] != TABLE]
    archive = ("table", archive_table.TABLE, archive_table.TABLE, archive_table.CREATE)
    if [row for row in defined if row != archive] not in (expected, older):
        writer = last_writer(db)
        remedy = f"; {newer_gridpact(writer)}" if is_newer(writer) else ""
        problems.append(f"database: its tables are not those of this release{remedy}")
        return problems
    query = (
        "SELECT m.name, c.name, lower(c.type) FROM sqlite_master m, pragma_table_info(m.name) c "
        "WHERE m.type = 'table' AND m.name NOT IN ('meta', ?, ?)"
    )
    wrong: dict[str, list[str]] = {}  # SQLite does not enforce column types
    for table, column, kind in db.execute(query, (TABLE, PROOFS)):
        wrong.setdefault(table, []).append(f"typeof({column}) != '{kind}'")
    for table, conditions in wrong.items():
        query = f"SELECT count(*) FROM {table} WHERE {' OR '.join(conditions)}"  # noqa: S608
        (count,) = db.execute(query).fetchone()
        if count:
            problems.append(f"table {table}: {count} rows have values of another type")
    for table in ("transactions", "events"):
        query = f"SELECT count(*), min(seq), max(seq) FROM {table}"  # noqa: S608
        rows, first, last = db.execute(query).fetchone()
        if rows and (first, last) != (1, rows):
            problems.append(f"table {table}: row numbers have gaps")
    problems += wrong_proofs(db)
    meta = db.execute("SELECT key, value FROM meta").fetchall()
    if meta != [("store_version", line_tables.PACKS_VERSION if has_packs else STORE_VERSION)]:
        problems.append(f"table meta: {meta} is not the version of this store")
    if count := wrong_writers(db):
        problems.append(
            f"table written_by: {count} rows have an invalid version or an unknown block"
        )
    return problems
