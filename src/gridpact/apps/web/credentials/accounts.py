"""Account store: `accounts.sqlite` with users, invitations and sessions.

Only hashes of tokens are stored, so a copy of the file gives no access to a session.
"""

import secrets
import sqlite3
from contextlib import contextmanager
from enum import StrEnum
from itertools import chain
from threading import Lock
from typing import TYPE_CHECKING, Any, NamedTuple
from unicodedata import normalize

from gridpact.apps.web.credentials.accounts_schema import SCHEMA
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY
from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_DAY

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

FILE = "accounts.sqlite"
INVITED_S, SIGNED_IN_S, KNOWN_S = 14 * SECONDS_PER_DAY, 30 * SECONDS_PER_DAY, 365 * SECONDS_PER_DAY
"""Lifetimes of invitation, session and known-browser tokens, in seconds."""
SELECT_ACCOUNTS = "SELECT id, name, role, member, password FROM accounts"
_INSERT = (
    "INSERT INTO accounts (name, role, member, password) VALUES (?, ?, ?, x'') "
    "ON CONFLICT (name) DO NOTHING"
)
REVOKE_READ_TOKEN = "DELETE FROM tokens WHERE account = ? AND use = 'household'"  # noqa: S105


class Role(StrEnum):
    """Access role of an account."""

    MEMBER = "member"
    OPERATOR = "operator"
    AUDITOR = "auditor"
    """Checks the ledger, and sees no names."""
    CASH_AUDITOR = "cash-auditor"
    """Reads the books with their names, and changes nothing."""


class Account(NamedTuple):
    """A user account."""

    id: int
    name: str
    """E-mail address, or name where there is none."""
    role: Role
    member: str
    """Member id on the ledger, such as `m1`, with any role; empty if the user is not a member."""


class AccountState(NamedTuple):
    """How far the holder of an account has come."""

    account: Account
    is_activated: bool
    """Whether an invitation has been accepted."""
    invited_until_s: int | None
    """End of the invitation that is still valid, in Unix seconds."""
    signed_in_s: int | None
    """Time of the last sign-in; None also if it was before this server recorded sign-ins."""


class Session(NamedTuple):
    """A browser's sign-in."""

    account: Account
    began_s: int
    is_verified: bool
    """Whether the user has shown a passkey or a second factor."""


class Accounts:
    """The accounts of one server. Its methods may be called from any thread."""

    def __init__(self, path: Path) -> None:
        """Open the file, or create it with owner-only permissions."""
        path.touch(OWNER_ONLY)
        self.file = path
        self._db = sqlite3.connect(path, check_same_thread=False)
        self._db.executescript(f"PRAGMA foreign_keys = ON; {SCHEMA}")
        self._lock = Lock()

    def close(self) -> None:
        """Close the file."""
        self._db.close()

    @contextmanager
    def transaction(self) -> Iterator[sqlite3.Connection]:
        """Open a transaction, inside which no other method may be called."""
        with self._lock, self._db:
            yield self._db

    def list_all(self) -> list[Account]:
        """Return all accounts, sorted by name."""
        return [
            account_from_row(row) for row in self.select(f"{SELECT_ACCOUNTS} ORDER BY name", ())
        ]

    def find_named(self, name: str) -> Account | None:
        """Return the account with a sign-in name, whatever its case and Unicode form."""
        name, key = name.strip(), fold_name(name)
        matches = [account for account in self.list_all() if fold_name(account.name) == key]
        # Older files may have both "Öller" and "öller", and each keeps the spellings that it had.
        for spell in (_lower_ascii, lambda text: _lower_ascii(normalize("NFC", text))):
            if closer := [account for account in matches if spell(account.name) == spell(name)]:
                return closer[0]
        return matches[0] if len(matches) == 1 else None

    def list_states(self, now_s: int) -> list[AccountState]:
        """Return the state of each account, sorted by name."""
        query = (
            "SELECT id, name, role, member, password, (SELECT max(until_s) FROM tokens "
            "WHERE account = id AND use = 'invitation' AND until_s >= ?), "
            "(SELECT last_s FROM sign_ins WHERE account = id) FROM accounts ORDER BY name"
        )
        return [
            AccountState(account_from_row(row[:5]), bool(row[4]), *row[5:])
            for row in self.select(query, (now_s,))
        ]

    def invite(
        self,
        name: str,
        role: Role,
        member: str,
        now_s: int,
        lifetime_s: int = INVITED_S,
        *,
        keep_earlier: bool = False,
    ) -> str:
        """Create an account or start a password reset, and return the invitation token.

        Earlier invitations for the account end, unless `keep_earlier` is set.

        Raises:
            InputError: the name belongs to an account with another role or member.
        """
        if existing := self.find_named(name):
            name = existing.name
        with self._lock, self._db:
            self._db.execute(_INSERT, (name, role, member))
            account = account_from_row(
                self._db.execute(f"{SELECT_ACCOUNTS} WHERE name = ?", (name,)).fetchone()
            )
            if (account.role, account.member) != (role, member):
                text = Message("{name} is already somebody else's sign-in name.", name=name)
                raise InputError([Problem("", text)])
            if not keep_earlier:
                self._db.execute(
                    "DELETE FROM tokens WHERE account = ? AND use = 'invitation'", (account.id,)
                )
            return insert_token(self._db, account.id, "invitation", now_s + lifetime_s)

    def invite_member(
        self,
        member: str,
        names: Iterable[str],
        now_s: int,
        lifetime_s: int = INVITED_S,
        *,
        keep_earlier: bool = False,
    ) -> tuple[str, str]:
        """Invite a member without touching another login; return the sign-in name and the token.

        Args:
            names: sign-in names in order of preference, for a member who has no account yet.

        Raises:
            InputError: the member signs in as an office user or auditor, or all names are taken.
        """
        everyone = self.list_all()
        own = [account for account in everyone if account.member == member]
        own_names = [account.name for account in own if account.role is Role.MEMBER]
        if own and not own_names:
            text = Message(
                "This member signs in as {name}, which is a login of the office or an auditor. "
                "It gets a new password on the page for office users and auditors.",
                name=own[0].name,
            )
            raise InputError([Problem("", text)])
        used = {fold_name(account.name) for account in everyone}
        free = (name for name in names if name and fold_name(name) not in used)
        if (name := next(chain(own_names, free), None)) is None:
            text = Message("Other logins have this member's name and e-mail address. Change one.")
            raise InputError([Problem("", text)])
        token = self.invite(name, Role.MEMBER, member, now_s, lifetime_s, keep_earlier=keep_earlier)
        return name, token

    def guest(self, name: str, role: Role, member: str) -> Account:
        """Return a guest account without a password, as used in demonstrations.

        Raises:
            InputError: the account has a password, so only its owner may use it.
        """
        with self._lock, self._db:
            self._db.execute(_INSERT, (name, role, member))
        row = self.select(f"{SELECT_ACCOUNTS} WHERE name = ?", (name,))[0]
        if row[-1]:
            raise InputError([Problem(name, "has a password; sign in with it")])
        return account_from_row(row)

    def begin_session(self, account: Account, now_s: int, *, is_verified: bool = False) -> str:
        """Return the token of a new session."""
        with self._lock, self._db:
            self._db.execute("DELETE FROM tokens WHERE until_s < ?", (now_s,))
            self._db.execute(
                "INSERT INTO sign_ins VALUES (?, ?) "
                "ON CONFLICT (account) DO UPDATE SET last_s = max(last_s, excluded.last_s)",
                (account.id, now_s),
            )
            token = insert_token(self._db, account.id, "session", now_s + SIGNED_IN_S)
        if is_verified:
            self.verify_session(token)
        return token

    def verify_session(self, token: str) -> None:
        """Record that a session's user has shown a passkey or a second factor."""
        with self._lock, self._db:
            self._db.execute(
                "INSERT OR IGNORE INTO verified_sessions SELECT hash FROM tokens WHERE hash = ?",
                (hash_token(token),),
            )

    def session(self, token: str, now_s: int) -> Account | None:
        """Return the account of a valid session token, or None."""
        return self.find_holder(token, "session", now_s)

    def find_session(self, token: str, now_s: int) -> Session | None:
        """Return the session of a valid token, or None."""
        rows = self.select(
            "SELECT id, name, role, member, password, until_s, hash IN verified_sessions "
            "FROM accounts JOIN tokens ON account = id "
            "WHERE hash = ? AND use = 'session' AND until_s >= ?",
            (hash_token(token), now_s),
        )
        if not rows:
            return None
        until_s, is_verified = rows[0][5:]
        return Session(account_from_row(rows[0][:5]), until_s - SIGNED_IN_S, bool(is_verified))

    def end_session(self, token: str) -> None:
        """Sign out."""
        with self._lock, self._db:
            self._db.execute("DELETE FROM tokens WHERE hash = ?", (hash_token(token),))

    def end_sessions(self, account: Account) -> None:
        """Revoke all session and browser tokens of an account; an invitation stays valid."""
        with self._lock, self._db:
            self._db.execute(
                "DELETE FROM tokens WHERE account = ? AND use != 'invitation'", (account.id,)
            )

    def remember_browser(self, account: Account, now_s: int) -> str:
        """Return a token that marks the browser as known for this account."""
        with self._lock, self._db:
            return insert_token(self._db, account.id, "browser", now_s + KNOWN_S)

    def knows_browser(self, token: str, name: str, now_s: int) -> bool:
        """Return whether a browser token belongs to the account with this name."""
        account = self.find_holder(token, "browser", now_s)
        return account is not None and account == self.find_named(name)

    def list_activated(self) -> set[int]:
        """Return the ids of the accounts whose invitation has been accepted."""
        return {row[0] for row in self.select("SELECT id FROM accounts WHERE password != x''", ())}

    def change_access(self, account: Account, role: Role, member: str) -> None:
        """Give an account another role or member. One that is left with neither is deleted.

        Raises:
            InputError: it is the office's last account, or the member has another one.
        """
        with self._lock, self._db:
            # Both checks are in the transaction, so two users cannot remove each other.
            others = self._db.execute(f"{SELECT_ACCOUNTS} WHERE id != ?", (account.id,)).fetchall()
            _check_access(account, role, member, [account_from_row(row) for row in others])
            if role is Role.MEMBER and not member:
                self._db.execute("DELETE FROM accounts WHERE id = ?", (account.id,))
                return
            self._db.execute(
                "UPDATE accounts SET role = ?, member = ? WHERE id = ?", (role, member, account.id)
            )
            if role is not account.role:
                # A link that was issued for the former role must not lead to the new one.
                self._db.execute(
                    "DELETE FROM tokens WHERE account = ? AND use IN ('invitation', 'reset')",
                    (account.id,),
                )
            if member != account.member:
                self._db.execute(REVOKE_READ_TOKEN, (account.id,))

    def remove_member(self, member: str) -> None:
        """Delete a member's accounts. One with a role in the office only ceases to be a member."""
        with self._lock, self._db:
            self._db.execute(
                "DELETE FROM tokens WHERE use = 'household' "
                "AND account IN (SELECT id FROM accounts WHERE member = ?)",
                (member,),
            )
            self._db.execute("DELETE FROM accounts WHERE member = ? AND role = 'member'", (member,))
            self._db.execute("UPDATE accounts SET member = '' WHERE member = ?", (member,))

    def find_holder(self, token: str, use: str, now_s: int) -> Account | None:
        """Return the account of a valid token for this use, or None."""
        rows = self.select(
            f"{SELECT_ACCOUNTS} JOIN tokens ON account = id "
            "WHERE hash = ? AND use = ? AND until_s >= ?",
            (hash_token(token), use, now_s),
        )
        return account_from_row(rows[0]) if rows else None

    def select(self, query: str, values: tuple[object, ...]) -> list[tuple[Any, ...]]:
        """Return the rows of a query."""
        with self._lock:
            return self._db.execute(query, values).fetchall()


def fold_name(name: str) -> str:
    """Return a sign-in name for comparison, by Unicode's canonical caseless matching."""
    return normalize("NFD", normalize("NFD", name.strip()).casefold())


def _lower_ascii(name: str) -> bytes:
    """Return a name as SQLite's NOCASE compares it, which ignores the case of A to Z only."""
    return name.encode(errors="replace").lower()


def insert_token(db: sqlite3.Connection, account: int, use: str, until_s: int) -> str:
    """Store the hash of a new token, and return the token."""
    token = secrets.token_urlsafe(32)
    row = (hash_token(token), account, use, until_s)
    db.execute("INSERT INTO tokens VALUES (?, ?, ?, ?)", row)
    return token


def _check_access(account: Account, role: Role, member: str, others: list[Account]) -> None:
    roles = {role, *(other.role for other in others)}
    if account.role is Role.OPERATOR and Role.OPERATOR not in roles:
        text = Message("This is the office's last login. Invite another office user first.")
        raise InputError([Problem("role", text)])
    for other in others:
        if member and member != account.member and member == other.member:
            text = Message(
                "This member already signs in as {name}. Remove that access on the member's page "
                "first.",
                name=other.name,
            )
            raise InputError([Problem("member", text)])


def account_from_row(row: tuple[Any, ...]) -> Account:
    """Convert a row of `SELECT_ACCOUNTS`."""
    number, name, role, member, _ = row
    return Account(number, name, Role(role), member)


def hash_token(token: str) -> bytes:
    """Return a token as it is stored."""
    return sha256(token.encode(errors="replace"))
