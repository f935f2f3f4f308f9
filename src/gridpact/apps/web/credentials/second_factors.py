"""Authenticator apps and backup codes in the accounts database. Each code works once."""

import base64
import hmac
import re
import secrets
import sqlite3
from contextlib import closing
from typing import TYPE_CHECKING

from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP

from gridpact.apps.web.credentials.accounts_schema import SCHEMA
from gridpact.core.codec import sha256

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.apps.web.credentials.accounts import Account, Accounts

DIGITS, STEP_S, SECRET_BYTES = 6, 30, 20
"""The defaults of RFC 6238, which every authenticator app supports."""
BACKUP_CODES, BACKUP_LETTERS = 10, 10


def build_totp(secret: bytes) -> TOTP:
    """Return the generator of a secret's codes."""
    return TOTP(secret, DIGITS, SHA1(), STEP_S)  # noqa: S303 - HMAC needs no collision resistance


def read_secret(accounts: Accounts, account: Account) -> bytes:
    """Return the secret of an account's authenticator app; empty if it has none."""
    with accounts.transaction() as db:
        query = "SELECT secret FROM authenticators WHERE account = ?"
        row = db.execute(query, (account.id,)).fetchone()
    return bytes(row[0]) if row else b""


def has_authenticator(accounts: Accounts, account: Account) -> bool:
    """Return whether an account has an authenticator app."""
    return bool(read_secret(accounts, account))


def is_app_code(accounts: Accounts, account: Account, code: str, now_s: int) -> bool:
    """Return whether a code is current for the account's app, even if it has been used."""
    secret = read_secret(accounts, account)
    return bool(secret) and _find_step(secret, code, now_s) is not None


def add_authenticator(
    accounts: Accounts, account: Account, secret: bytes, code: str, now_s: int
) -> bool:
    """Store an app's secret if the code shows that the app has it; return whether it does."""
    if (step := _find_step(secret, code, now_s)) is None:
        return False
    with accounts.transaction() as db:
        db.execute(
            "INSERT INTO authenticators VALUES (?, ?, ?) ON CONFLICT (account) "
            "DO UPDATE SET secret = excluded.secret, last_step = excluded.last_step",
            (account.id, secret, step),
        )
    return True


def remove_authenticator(accounts: Accounts, account: Account) -> None:
    """Delete an account's authenticator app."""
    with accounts.transaction() as db:
        db.execute("DELETE FROM authenticators WHERE account = ?", (account.id,))


def use_app_code(accounts: Accounts, account: Account, code: str, now_s: int) -> bool:
    """Return whether a code is current, and newer than every code that was accepted before."""
    with accounts.transaction() as db:
        query = "SELECT secret, last_step FROM authenticators WHERE account = ?"
        row = db.execute(query, (account.id,)).fetchone()
        step = _find_step(row[0], code, now_s) if row else None
        if step is None or step <= row[1]:
            return False
        db.execute("UPDATE authenticators SET last_step = ? WHERE account = ?", (step, account.id))
    return True


def create_backup_codes(accounts: Accounts, account: Account) -> list[str]:
    """Return new backup codes, in place of any earlier ones. Only their hashes are stored."""
    half = BACKUP_LETTERS // 2
    texts = (base64.b32encode(secrets.token_bytes(10)).decode() for _ in range(BACKUP_CODES))
    codes = [f"{text[:half]}-{text[half:BACKUP_LETTERS]}" for text in texts]
    with accounts.transaction() as db:
        db.execute("DELETE FROM backup_codes WHERE account = ?", (account.id,))
        rows = [(_hash_backup_code(code), account.id) for code in codes]
        db.executemany("INSERT INTO backup_codes VALUES (?, ?)", rows)
    return codes


def count_backup_codes(accounts: Accounts, account: Account) -> int:
    """Return the number of unused backup codes."""
    with accounts.transaction() as db:
        query = "SELECT count(*) FROM backup_codes WHERE account = ?"
        return int(db.execute(query, (account.id,)).fetchone()[0])


def use_backup_code(accounts: Accounts, account: Account, code: str) -> bool:
    """Delete a backup code, and return whether the account had it."""
    with accounts.transaction() as db:
        query = "DELETE FROM backup_codes WHERE hash = ? AND account = ?"
        return bool(db.execute(query, (_hash_backup_code(code), account.id)).rowcount)


def set_required(accounts: Accounts, *, is_required: bool) -> None:
    """Set whether the office and auditors need a passkey or an authenticator app."""
    with accounts.transaction() as db:
        db.execute("DELETE FROM requirements WHERE name = 'second factor'")
        if is_required:
            db.execute("INSERT INTO requirements VALUES ('second factor')")


def strip_second_factors(path: Path, reader: str) -> bytes:
    """Return a backup's accounts database with the secrets of only one login, given by name.

    The other apps get random secrets instead of none, so that a password alone opens no login
    after a restore. Backup codes are short enough to be found from their hashes.
    """
    with (
        closing(sqlite3.connect(f"{path.resolve().as_uri()}?immutable=1", uri=True)) as stored,
        closing(sqlite3.connect("", isolation_level=None)) as db,
    ):
        stored.backup(db)
        db.executescript(SCHEMA)  # An earlier release's file may lack the tables.
        db.execute(
            "UPDATE authenticators SET secret = randomblob(?)"
            " WHERE account NOT IN (SELECT id FROM accounts WHERE name = ?)",
            (SECRET_BYTES, reader),
        )
        db.execute("DELETE FROM backup_codes")
        db.execute("VACUUM")  # Free space may still have the secrets.
        return db.serialize()


def _find_step(secret: bytes, code: str, now_s: int) -> int | None:
    """Return the time step of a code. The neighbours count, for slow typing and drifting clocks."""
    totp, digits = build_totp(secret), "".join(code.split()).encode(errors="replace")
    current = now_s // STEP_S
    steps = (current + 1, current, current - 1)
    return next(
        (step for step in steps if hmac.compare_digest(totp.generate(step * STEP_S), digits)), None
    )


def _hash_backup_code(code: str) -> bytes:
    """Hash a code, ignoring case, separators, and the digits that look like its letters."""
    letters = re.sub(r"[\W_]", "", code.upper()).translate(str.maketrans("018", "OIB"))
    return sha256(letters.encode())
