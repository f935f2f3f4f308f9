"""The end of the credentials that a restored backup would otherwise bring back."""

from pathlib import Path

from gridpact.apps.web.credentials.accounts import FILE, Accounts
from gridpact.community.backups.restore import read_restore


def open_accounts(folder: Path) -> Accounts:
    """Open a folder's accounts. The first call after a restore ends all tokens and backup codes.

    Any of them may have been used or revoked since the backup. Passwords, passkeys and
    authenticator apps stay, so that everybody can sign in again.
    """
    number, accounts = read_restore(folder).number, Accounts(folder / FILE)
    # The record is in the same file as the tokens, so no restore brings back one without the other.
    with accounts.transaction() as db:
        if number and db.execute("INSERT OR IGNORE INTO restores VALUES (?)", (number,)).rowcount:
            db.execute("DELETE FROM tokens")
            db.execute("DELETE FROM backup_codes")
    return accounts


def end_restored_access(folder: Path) -> None:
    """End the credentials from before a restore at once. The server may be running."""
    if (folder / FILE).exists():
        open_accounts(folder).close()
