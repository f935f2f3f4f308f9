"""The read-only tokens with which home automation reads a member's data."""

from gridpact.apps.web.credentials.accounts import (
    KNOWN_S,
    REVOKE_READ_TOKEN,
    Account,
    Accounts,
    hash_token,
    insert_token,
)

HOUSEHOLD_S = 100 * KNOWN_S
"""Lifetime of a read-only token: 100 years, because an expiry would silently stop a device."""


def create_token(
    accounts: Accounts, account: Account, now_s: int, *, may_report: bool = False
) -> str:
    """Return a new read-only token for home automation, in place of any earlier one.

    Like all tokens, it ends when the password is reset or the account is removed.

    Args:
        may_report: whether it may also report a battery's state of charge.
    """
    with accounts.transaction() as db:
        db.execute(REVOKE_READ_TOKEN, (account.id,))
        token = insert_token(db, account.id, "household", now_s + HOUSEHOLD_S)
        if may_report:
            db.execute("INSERT INTO reporting_tokens VALUES (?)", (hash_token(token),))
        return token


def is_reporting_token(accounts: Accounts, token: str) -> bool:
    """Return whether a token may report a battery's state of charge."""
    query = "SELECT 1 FROM reporting_tokens WHERE hash = ?"
    return bool(accounts.select(query, (hash_token(token),)))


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
