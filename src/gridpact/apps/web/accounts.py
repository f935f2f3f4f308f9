"""Account store: `accounts.sqlite` with users, invitations and sessions.

Only hashes of tokens are stored, so a copy of the file gives no access to a session. Passwords are
hashed with argon2id.
"""

from __future__ import annotations

import secrets
import sqlite3
from contextlib import contextmanager
from enum import StrEnum
from functools import cache
from itertools import chain
from threading import Lock
from typing import TYPE_CHECKING, Any, NamedTuple

from nacl.exceptions import InvalidkeyError
from nacl.pwhash import argon2id

from gridpact.apps.web.accounts_schema import SCHEMA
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
HOUSEHOLD_S = 100 * KNOWN_S
"""Lifetime of a read-only token: 100 years, because an expiry would silently stop a device."""
RESET_S = 3600
"""Lifetime of a link that resets a password, in seconds."""
SECOND_STEP_S = 600
"""Time between a correct password and the second factor, in seconds."""
PASSWORD_LETTERS, PASSWORD_LETTERS_MAX = 10, 200
PASSWORD_BYTES_MAX = 4 * PASSWORD_LETTERS_MAX
_SELECT = "SELECT id, name, role, member, password FROM accounts"
_INSERT = (
    "INSERT INTO accounts (name, role, member, password) VALUES (?, ?, ?, x'') "
    "ON CONFLICT (name) DO NOTHING"
)
_REVOKE_TOKEN = "DELETE FROM tokens WHERE account = ? AND use = 'household'"  # noqa: S105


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
        return [_account_from_row(row) for row in self._all(f"{_SELECT} ORDER BY name", ())]

    def list_states(self, now_s: int) -> list[AccountState]:
        """Return the state of each account, sorted by name."""
        query = (
            "SELECT id, name, role, member, password, (SELECT max(until_s) FROM tokens "
            "WHERE account = id AND use = 'invitation' AND until_s >= ?), "
            "(SELECT last_s FROM sign_ins WHERE account = id) FROM accounts ORDER BY name"
        )
        return [
            AccountState(_account_from_row(row[:5]), bool(row[4]), *row[5:])
            for row in self._all(query, (now_s,))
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
        with self._lock, self._db:
            self._db.execute(_INSERT, (name, role, member))
            account = _account_from_row(
                self._db.execute(f"{_SELECT} WHERE name = ?", (name,)).fetchone()
            )
            if (account.role, account.member) != (role, member):
                text = Message("{name} is already somebody else's sign-in name.", name=name)
                raise InputError([Problem("", text)])
            if not keep_earlier:
                self._db.execute(
                    "DELETE FROM tokens WHERE account = ? AND use = 'invitation'", (account.id,)
                )
            return self._token(account.id, "invitation", now_s + lifetime_s)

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
        used = {account.name.casefold() for account in everyone}
        free = (name for name in names if name and name.casefold() not in used)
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
        row = self._all(f"{_SELECT} WHERE name = ?", (name,))[0]
        if row[-1]:
            raise InputError([Problem(name, "has a password; sign in with it")])
        return _account_from_row(row)

    def begin_reset(self, account: Account, now_s: int) -> str:
        """Return a short-lived token that works like an invitation.

        Anyone may request one, so it leaves the password and all other tokens valid.
        """
        with self._lock, self._db:
            return self._token(account.id, "reset", now_s + RESET_S)

    def can_reset(self, account: Account) -> bool:
        """Return whether a link that anybody can request may set the account's password.

        If a required factor is still missing, the reader of the e-mail could add their own.
        """
        return not self.must_enrol(account)

    def find_invited(self, token: str, now_s: int) -> Account | None:
        """Return the account of a valid invitation or reset token, or None."""
        if account := self._holder(token, "reset", now_s):
            return account if self.can_reset(account) else None
        return self._holder(token, "invitation", now_s)

    def accept(self, token: str, password: str, now_s: int) -> Account | None:
        """Set the invited user's password, and revoke the account's other credentials.

        An invitation is the way back in after a lost phone, so it also removes the second factor.
        A reset leaves the authenticator app, and passkeys if the account needs a second factor.

        Raises:
            InputError: the password is too short or too long.
        """
        check_password(password)
        hashed = argon2id.str(password.encode())
        account = self.find_invited(token, now_s)
        if account is None:
            return None
        is_invitation = self._holder(token, "invitation", now_s) is not None
        keeps_passkeys = not is_invitation and self.is_second_factor_required(account)
        with self._lock, self._db:
            # Of two simultaneous requests with one token, only the first finds it here.
            if not self._db.execute("DELETE FROM tokens WHERE hash = ?", (_hash(token),)).rowcount:
                return None
            self._db.execute("UPDATE accounts SET password = ? WHERE id = ?", (hashed, account.id))
            self._db.execute("DELETE FROM tokens WHERE account = ?", (account.id,))
            if not keeps_passkeys:
                self._db.execute("DELETE FROM passkeys WHERE account = ?", (account.id,))
            if is_invitation:
                self._db.execute("DELETE FROM authenticators WHERE account = ?", (account.id,))
        return account

    def change_password(self, account: Account, password: str) -> None:
        """Replace a password, and revoke the sessions and links from before; passkeys stay.

        Raises:
            InputError: the password is too short or too long.
        """
        check_password(password)
        hashed = argon2id.str(password.encode())
        with self._lock, self._db:
            self._db.execute("UPDATE accounts SET password = ? WHERE id = ?", (hashed, account.id))
            self._db.execute(
                "DELETE FROM tokens WHERE account = ? AND use != 'household'", (account.id,)
            )

    def has_password(self, account: Account) -> bool:
        """Return whether an account has a password, which guests do not."""
        return bool(self._all(f"{_SELECT} WHERE id = ? AND password != x''", (account.id,)))

    def authenticate(self, name: str, password: str) -> Account | None:
        """Return the account that matches the name and password, or None.

        An unknown name takes just as long, so timing does not reveal who is a member.
        """
        rows = self._all(f"{_SELECT} WHERE name = ?", (name.strip(),))
        hashed = rows[0][-1] if rows and rows[0][-1] else _dummy_password_hash()
        try:
            argon2id.verify(hashed, password.encode()[:PASSWORD_BYTES_MAX])
        except InvalidkeyError:
            return None
        return _account_from_row(rows[0])

    def is_second_factor_required(self, account: Account | None = None) -> bool:
        """Return whether the office and auditors need a second factor, or else this account."""
        if account is not None and account.role is Role.MEMBER:
            return False
        return bool(self._all("SELECT 1 FROM requirements WHERE name = 'second factor'", ()))

    def has_second_factor(self, account: Account) -> bool:
        """Return whether an account has a passkey or an authenticator app."""
        return bool(self._all("SELECT 1 FROM factors WHERE account = ?", (account.id,)))

    def must_enrol(self, account: Account) -> bool:
        """Return whether an account lacks the second factor that its role requires."""
        return self.is_second_factor_required(account) and not self.has_second_factor(account)

    def needs_second_step(self, account: Account) -> bool:
        """Return whether a password alone does not sign an account in."""
        if self.is_second_factor_required(account):
            return self.has_second_factor(account)
        return bool(self._all("SELECT 1 FROM authenticators WHERE account = ?", (account.id,)))

    def begin_second_step(self, account: Account, now_s: int) -> str:
        """Return a token that proves the password, and opens nothing but the second step."""
        with self._lock, self._db:
            return self._token(account.id, "second step", now_s + SECOND_STEP_S)

    def find_second_step(self, token: str, now_s: int) -> Account | None:
        """Return the account whose second factor is awaited, or None."""
        return self._holder(token, "second step", now_s)

    def begin_session(self, account: Account, now_s: int, *, is_verified: bool = False) -> str:
        """Return the token of a new session."""
        with self._lock, self._db:
            self._db.execute("DELETE FROM tokens WHERE until_s < ?", (now_s,))
            self._db.execute(
                "INSERT INTO sign_ins VALUES (?, ?) "
                "ON CONFLICT (account) DO UPDATE SET last_s = max(last_s, excluded.last_s)",
                (account.id, now_s),
            )
            token = self._token(account.id, "session", now_s + SIGNED_IN_S)
        if is_verified:
            self.verify_session(token)
        return token

    def verify_session(self, token: str) -> None:
        """Record that a session's user has shown a passkey or a second factor."""
        with self._lock, self._db:
            self._db.execute(
                "INSERT OR IGNORE INTO verified_sessions SELECT hash FROM tokens WHERE hash = ?",
                (_hash(token),),
            )

    def session(self, token: str, now_s: int) -> Account | None:
        """Return the account of a valid session token, or None."""
        return self._holder(token, "session", now_s)

    def find_session(self, token: str, now_s: int) -> Session | None:
        """Return the session of a valid token, or None."""
        rows = self._all(
            "SELECT id, name, role, member, password, until_s, hash IN verified_sessions "
            "FROM accounts JOIN tokens ON account = id "
            "WHERE hash = ? AND use = 'session' AND until_s >= ?",
            (_hash(token), now_s),
        )
        if not rows:
            return None
        until_s, is_verified = rows[0][5:]
        return Session(_account_from_row(rows[0][:5]), until_s - SIGNED_IN_S, bool(is_verified))

    def end_session(self, token: str) -> None:
        """Sign out."""
        with self._lock, self._db:
            self._db.execute("DELETE FROM tokens WHERE hash = ?", (_hash(token),))

    def end_sessions(self, account: Account) -> None:
        """Revoke all session and browser tokens of an account; an invitation stays valid."""
        with self._lock, self._db:
            self._db.execute(
                "DELETE FROM tokens WHERE account = ? AND use != 'invitation'", (account.id,)
            )

    def remember_browser(self, account: Account, now_s: int) -> str:
        """Return a token that marks the browser as known for this account."""
        with self._lock, self._db:
            return self._token(account.id, "browser", now_s + KNOWN_S)

    def knows_browser(self, token: str, name: str, now_s: int) -> bool:
        """Return whether a browser token belongs to the account with this name."""
        account = self._holder(token, "browser", now_s)
        return account is not None and account.name.casefold() == name.strip().casefold()

    def create_token(self, account: Account, now_s: int) -> str:
        """Return a new read-only token for home automation, in place of any earlier one.

        Like all tokens, it ends when the password is reset or the account is removed.
        """
        with self._lock, self._db:
            self._db.execute(_REVOKE_TOKEN, (account.id,))
            return self._token(account.id, "household", now_s + HOUSEHOLD_S)

    def read_token_created_s(self, account: Account) -> int | None:
        """Return when the account's read-only token was created, or None if it has none."""
        query = "SELECT until_s FROM tokens WHERE account = ? AND use = 'household'"
        return next((until_s - HOUSEHOLD_S for (until_s,) in self._all(query, (account.id,))), None)

    def revoke_token(self, account: Account) -> None:
        """End the account's read-only token."""
        with self._lock, self._db:
            self._db.execute(_REVOKE_TOKEN, (account.id,))

    def find_token_holder(self, token: str) -> Account | None:
        """Return the account of a valid read-only token, or None."""
        return self._holder(token, "household", 0)

    def list_activated(self) -> set[int]:
        """Return the ids of the accounts whose invitation has been accepted."""
        return {row[0] for row in self._all("SELECT id FROM accounts WHERE password != x''", ())}

    def change_access(self, account: Account, role: Role, member: str) -> None:
        """Give an account another role or member. One that is left with neither is deleted.

        Raises:
            InputError: it is the office's last account, or the member has another one.
        """
        with self._lock, self._db:
            # Both checks are in the transaction, so two users cannot remove each other.
            others = self._db.execute(f"{_SELECT} WHERE id != ?", (account.id,)).fetchall()
            _check_access(account, role, member, [_account_from_row(row) for row in others])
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
                self._db.execute(_REVOKE_TOKEN, (account.id,))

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

    def _token(self, account: int, use: str, until_s: int) -> str:
        token = secrets.token_urlsafe(32)
        row = (_hash(token), account, use, until_s)
        self._db.execute("INSERT INTO tokens VALUES (?, ?, ?, ?)", row)
        return token

    def _holder(self, token: str, use: str, now_s: int) -> Account | None:
        rows = self._all(
            f"{_SELECT} JOIN tokens ON account = id WHERE hash = ? AND use = ? AND until_s >= ?",
            (_hash(token), use, now_s),
        )
        return _account_from_row(rows[0]) if rows else None

    def _all(self, query: str, values: tuple[object, ...]) -> list[tuple[Any, ...]]:
        with self._lock:
            return self._db.execute(query, values).fetchall()


def check_password(password: str) -> None:
    """Reject passwords that are short enough to guess or too long to hash quickly.

    Raises:
        InputError: the length is out of range.
    """
    if not PASSWORD_LETTERS <= len(password) <= PASSWORD_LETTERS_MAX:
        text = f"has {len(password)} characters; use {PASSWORD_LETTERS} to {PASSWORD_LETTERS_MAX}"
        raise InputError([Problem("password", text)])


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


def _account_from_row(row: tuple[Any, ...]) -> Account:
    number, name, role, member, _ = row
    return Account(number, name, Role(role), member)


@cache
def _dummy_password_hash() -> bytes:
    return argon2id.str(secrets.token_bytes(32))


def _hash(token: str) -> bytes:
    return sha256(token.encode(errors="replace"))
