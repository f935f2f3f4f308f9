"""Which accounts need a second factor, and the token between the password and that factor."""

from gridpact.apps.web.credentials.accounts import Account, Accounts, Role, insert_token

SECOND_STEP_S = 600
"""Time between a correct password and the second factor, in seconds."""


def is_second_factor_required(accounts: Accounts, account: Account | None = None) -> bool:
    """Return whether the office and auditors need a second factor, or else this account."""
    if account is not None and account.role is Role.MEMBER:
        return False
    return bool(accounts.select("SELECT 1 FROM requirements WHERE name = 'second factor'", ()))


def has_second_factor(accounts: Accounts, account: Account) -> bool:
    """Return whether an account has a passkey or an authenticator app."""
    return bool(accounts.select("SELECT 1 FROM factors WHERE account = ?", (account.id,)))


def must_enrol(accounts: Accounts, account: Account) -> bool:
    """Return whether an account lacks the second factor that its role requires."""
    return is_second_factor_required(accounts, account) and not has_second_factor(accounts, account)


def needs_second_step(accounts: Accounts, account: Account) -> bool:
    """Return whether a password alone does not sign an account in."""
    if is_second_factor_required(accounts, account):
        return has_second_factor(accounts, account)
    return bool(accounts.select("SELECT 1 FROM authenticators WHERE account = ?", (account.id,)))


def begin_second_step(accounts: Accounts, account: Account, now_s: int) -> str:
    """Return a token that proves the password, and opens nothing but the second step."""
    with accounts.transaction() as db:
        return insert_token(db, account.id, "second step", now_s + SECOND_STEP_S)


def find_second_step(accounts: Accounts, token: str, now_s: int) -> Account | None:
    """Return the account whose second factor is awaited, or None."""
    return accounts.find_holder(token, "second step", now_s)
