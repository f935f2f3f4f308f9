"""Passwords, which are hashed with argon2id, and the links that set them."""

import secrets
from functools import cache

from nacl.exceptions import InvalidkeyError
from nacl.pwhash import argon2id

from gridpact.apps.web.credentials.accounts import (
    SELECT_ACCOUNTS,
    Account,
    Accounts,
    account_from_row,
    hash_token,
    insert_token,
)
from gridpact.apps.web.credentials.second_factor_policy import is_second_factor_required, must_enrol
from gridpact.core.errors import InputError, Problem

RESET_S = 3600
"""Lifetime of a link that resets a password, in seconds."""
PASSWORD_LETTERS, PASSWORD_LETTERS_MAX = 10, 200
PASSWORD_BYTES_MAX = 4 * PASSWORD_LETTERS_MAX


def begin_reset(accounts: Accounts, account: Account, now_s: int) -> str:
    """Return a short-lived token that works like an invitation.

    Anyone may request one, so it leaves the password and all other tokens valid.
    """
    with accounts.transaction() as db:
        return insert_token(db, account.id, "reset", now_s + RESET_S)


def can_reset(accounts: Accounts, account: Account) -> bool:
    """Return whether a link that anybody can request may set the account's password.

    If a required factor is still missing, the reader of the e-mail could add their own.
    """
    return not must_enrol(accounts, account)


def find_invited(accounts: Accounts, token: str, now_s: int) -> Account | None:
    """Return the account of a valid invitation or reset token, or None."""
    if account := accounts.find_holder(token, "reset", now_s):
        return account if can_reset(accounts, account) else None
    return accounts.find_holder(token, "invitation", now_s)


def accept(accounts: Accounts, token: str, password: str, now_s: int) -> Account | None:
    """Set the invited user's password, and revoke the account's other credentials.

    An invitation is the way back in after a lost phone, so it also removes the second factor.
    A reset leaves the authenticator app, and passkeys if the account needs a second factor.

    Raises:
        InputError: the password is too short or too long.
    """
    check_password(password)
    hashed = argon2id.str(password.encode())
    account = find_invited(accounts, token, now_s)
    if account is None:
        return None
    is_invitation = accounts.find_holder(token, "invitation", now_s) is not None
    keeps_passkeys = not is_invitation and is_second_factor_required(accounts, account)
    with accounts.transaction() as db:
        # Of two simultaneous requests with one token, only the first finds it here.
        if not db.execute("DELETE FROM tokens WHERE hash = ?", (hash_token(token),)).rowcount:
            return None
        db.execute("UPDATE accounts SET password = ? WHERE id = ?", (hashed, account.id))
        db.execute("DELETE FROM tokens WHERE account = ?", (account.id,))
        if not keeps_passkeys:
            db.execute("DELETE FROM passkeys WHERE account = ?", (account.id,))
        if is_invitation:
            db.execute("DELETE FROM authenticators WHERE account = ?", (account.id,))
    return account


def change_password(accounts: Accounts, account: Account, password: str) -> None:
    """Replace a password, and revoke the sessions and links from before; passkeys stay.

    Raises:
        InputError: the password is too short or too long.
    """
    check_password(password)
    hashed = argon2id.str(password.encode())
    with accounts.transaction() as db:
        db.execute("UPDATE accounts SET password = ? WHERE id = ?", (hashed, account.id))
        db.execute("DELETE FROM tokens WHERE account = ? AND use != 'household'", (account.id,))


def has_password(accounts: Accounts, account: Account) -> bool:
    """Return whether an account has a password, which guests do not."""
    return bool(
        accounts.select(f"{SELECT_ACCOUNTS} WHERE id = ? AND password != x''", (account.id,))
    )


def authenticate(accounts: Accounts, name: str, password: str) -> Account | None:
    """Return the account that matches the name and password, or None.

    An unknown name takes just as long, so timing does not reveal who is a member.
    """
    account = accounts.find_named(name)
    rows = accounts.select(f"{SELECT_ACCOUNTS} WHERE id = ?", (account.id if account else None,))
    hashed = rows[0][-1] if rows and rows[0][-1] else _dummy_password_hash()
    try:
        argon2id.verify(hashed, password.encode()[:PASSWORD_BYTES_MAX])
    except InvalidkeyError:
        return None
    return account_from_row(rows[0])


def check_password(password: str) -> None:
    """Reject passwords that are short enough to guess or too long to hash quickly.

    Raises:
        InputError: the length is out of range.
    """
    if not PASSWORD_LETTERS <= len(password) <= PASSWORD_LETTERS_MAX:
        text = f"has {len(password)} characters; use {PASSWORD_LETTERS} to {PASSWORD_LETTERS_MAX}"
        raise InputError([Problem("password", text)])


@cache
def _dummy_password_hash() -> bytes:
    return argon2id.str(secrets.token_bytes(32))
