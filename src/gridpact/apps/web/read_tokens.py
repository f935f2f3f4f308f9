"""The read-only tokens with which home automation reads a member's data."""

from __future__ import annotations

from gridpact.apps.web.accounts import KNOWN_S, REVOKE_READ_TOKEN, Account, Accounts, insert_token

HOUSEHOLD_S = 100 * KNOWN_S
"""Lifetime of a read-only token: 100 years, because an expiry would silently stop a device."""


def create_token(accounts: Accounts, account: Account, now_s: int) -> str:
    """Return a new read-only token for home automation, in place of any earlier one.

    Like all tokens, it ends when the password is reset or the account is removed.
    """
    with accounts.transaction() as db:
        db.execute(REVOKE_READ_TOKEN, (account.id,))
        return insert_token(db, account.id, "household", now_s + HOUSEHOLD_S)


def read_token_created_s(accounts: Accounts, account: Account) -> int | None:
    """Return when the account's read-only token was created, or None if it has none."""
    query = "SELECT until_s FROM tokens WHERE account = ? AND use = 'household'"
    return next(
        (until_s - HOUSEHOLD_S for (until_s,) in accounts.select(query, (account.id,))), None
    )


def revoke_token(accounts: Accounts, account: Account) -> None:
    """End the account's read-only token."""
    with accounts.transaction() as db:
        db.execute(REVOKE_READ_TOKEN, (account.id,))


def find_token_holder(accounts: Accounts, token: str) -> Account | None:
    """Return the account of a valid read-only token, or None."""
    return accounts.find_holder(token, "household", 0)
