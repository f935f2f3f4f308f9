"""The community's bank accounts, as a partner states them in its own folder.

They are not in `node.json`, because members get that file for `verify`, and earlier versions
reject a key that they do not know.
"""

from pathlib import Path

from stdnum import iban

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_bytes

COMMUNITY_ACCOUNTS = "community-accounts.txt"


def compact_iban(text: str) -> str:
    """Return an IBAN in the form in which accounts are compared."""
    return "".join(text.split()).upper()


def read_community_accounts(home: Path) -> list[str]:
    """Return the stated IBANs, which are none without the file.

    Raises:
        InputError: the file cannot be read, or a line is not an IBAN.
    """
    path = home / COMMUNITY_ACCOUNTS
    try:
        lines = read_bytes(path).decode("utf-8-sig", "replace").splitlines()
    except FileNotFoundError:
        return []
    except OSError as error:
        raise InputError([Problem(str(path), f"cannot be read: {error.strerror}")]) from error
    accounts, problems = [], []
    for number, line in enumerate(lines, 1):
        account = compact_iban(line.partition("#")[0])
        if account.isalnum() and iban.is_valid(account, check_country=False):
            accounts.append(account)
        elif account:
            text = f"{line.strip()!r} is not an IBAN; copy it from the contract with the community"
            problems.append(Problem(f"{path}, line {number}", text))
    if problems:
        raise InputError(problems)
    return accounts
