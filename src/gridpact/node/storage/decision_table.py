"""The table of commit proofs, created with the first proof because most engines have none."""

import sqlite3

TABLE = "decision_proofs"
CREATE = "CREATE TABLE decision_proofs (height INTEGER PRIMARY KEY, proof BLOB NOT NULL)"


def save_proof(db: sqlite3.Connection, height: int, proof: bytes) -> None:
    """Store a block's commit proof, inside the block's database transaction."""
    if not _table_exists(db):
        db.execute(CREATE)
    db.execute("INSERT INTO decision_proofs VALUES (?, ?)", (height, proof))


def proof_at(db: sqlite3.Connection, height: int) -> bytes:
    """Return a block's commit proof, or empty bytes if it has none."""
    if not _table_exists(db):
        return b""
    row = db.execute("SELECT proof FROM decision_proofs WHERE height = ?", (height,)).fetchone()
    return b"" if row is None else bytes(row[0])


def first_proof(db: sqlite3.Connection, height: int) -> bytes:
    """Return the first commit proof at or above a height, or empty bytes if there is none."""
    if not _table_exists(db):
        return b""
    query = "SELECT proof FROM decision_proofs WHERE height >= ? ORDER BY height LIMIT 1"
    row = db.execute(query, (height,)).fetchone()
    return b"" if row is None else bytes(row[0])


def wrong_proofs(db: sqlite3.Connection) -> list[str]:
    """Return the structural problems of the table; signatures are verified elsewhere."""
    if not _table_exists(db):
        return []
    (text,) = db.execute("SELECT sql FROM sqlite_master WHERE name = ?", (TABLE,)).fetchone()
    if text != CREATE:
        return [f"table {TABLE}: its schema is not that of this release"]
    query = (
        "SELECT count(*) FROM decision_proofs WHERE typeof(proof) != 'blob' "
        "OR height NOT IN (SELECT height FROM blocks)"
    )
    (count,) = db.execute(query).fetchone()
    return [f"table {TABLE}: {count} rows are not valid commit proofs"] if count else []


def _table_exists(db: sqlite3.Connection) -> bool:
    query = "SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name = ?"
    return bool(db.execute(query, (TABLE,)).fetchone()[0])
