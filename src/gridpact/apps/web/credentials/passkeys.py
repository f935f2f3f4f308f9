"""Passkeys in the accounts database, deleted with their account or on a password reset."""

import sqlite3
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


class Passkey(NamedTuple):
    """A WebAuthn credential of an account."""

    id: bytes
    account: int
    """Id of the account."""
    public_key: bytes
    uses: int
    """The authenticator's signature counter, which reveals cloned keys; 0 if unsupported."""


def list_passkeys(file: Path, account: int) -> list[Passkey]:
    """Return all passkeys of an account."""
    with _open_database(file) as db:
        rows = db.execute("SELECT * FROM passkeys WHERE account = ?", (account,)).fetchall()
    return [Passkey(*row) for row in rows]


def find_passkey(file: Path, id_: bytes) -> Passkey | None:
    """Find a passkey."""
    with _open_database(file) as db:
        row = db.execute("SELECT * FROM passkeys WHERE id = ?", (id_,)).fetchone()
    return None if row is None else Passkey(*row)


def save_passkey(file: Path, passkey: Passkey) -> None:
    """Insert a passkey, or update its signature counter."""
    with _open_database(file) as db:
        db.execute(
            "INSERT INTO passkeys VALUES (?, ?, ?, ?) "
            "ON CONFLICT (id) DO UPDATE SET uses = excluded.uses",
            passkey,
        )


def remove_passkeys(file: Path, account: int) -> None:
    """Delete all passkeys of an account."""
    with _open_database(file) as db:
        db.execute("DELETE FROM passkeys WHERE account = ?", (account,))


@contextmanager
def _open_database(file: Path) -> Iterator[sqlite3.Connection]:
    with closing(sqlite3.connect(file)) as db, db:
        db.execute("PRAGMA foreign_keys = ON")
        yield db
