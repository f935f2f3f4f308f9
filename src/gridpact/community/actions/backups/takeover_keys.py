"""The keys in a validator's folder that open the partners' copy or sign for the office."""

import json
from contextlib import suppress
from pathlib import Path

from gridpact.community.actions.backups.office_key import open_recovery_file
from gridpact.community.findings import build_stop
from gridpact.community.office import KEY, LEDGER, OFFICE
from gridpact.community.views.backups.office_copy import open_store
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.policy.office import get_deputy
from gridpact.node.candidacy import CANDIDATE, read_candidate
from gridpact.node.office_copy.heads import Head
from gridpact.node.signer.keyfile import SigningKey, new_key, public_key, unlock
from gridpact.operations.view import read_ledger

DEPUTY_KEY = "deputy-key.json"
NEW_KEY = "takeover-key.json"
"""The office's next key during a recovery, until the records are in place."""


def require_validator(folder: Path) -> None:
    """Raise InputError unless a folder is that of a community's validator."""
    if not (folder / CANDIDATE).is_file():
        text = f"has no {CANDIDATE}; name the folder of your validator"
        raise build_stop("validator_missing", [Problem(str(folder), text)])


def create_deputy_key(folder: Path, passphrase: bytes) -> None:
    """Create the deputy's key in a validator's folder; raise InputError if it has one."""
    new_key(folder / DEPUTY_KEY, passphrase)


def format_nomination(folder: Path) -> str:
    """Return the value of `proposal new --deputy` that names a folder's validator and key."""
    return f"{read_candidate(folder / CANDIDATE).name}={public_key(folder / DEPUTY_KEY).hex()}"


def require_key_file(folder: Path) -> Path:
    """Return the folder's file with the key that the ledger has for the office.

    Raises:
        InputError: the folder has no such file.
    """
    current = _read_office_key(folder)
    for path in (folder / name for name in (NEW_KEY, DEPUTY_KEY, KEY)):
        if path.is_file() and public_key(path) == current:
            return path
    text = (
        "does not have the office's key. The deputy first needs an enacted `gridpact validator "
        "proposal new --hand-over`; the office itself adds --recover, and enters its recovery code"
    )
    raise build_stop("office_not_handed_over", [Problem(str(folder), text)])


def create_next_key(folder: Path, passphrase: bytes | None) -> SigningKey:
    """Return the key in `NEW_KEY`, which is new unless an interrupted takeover has left one."""
    path = folder / NEW_KEY
    with suppress(InputError):  # The ledger may still adopt that key at its next barrier.
        return unlock(path, passphrase)
    path.unlink(missing_ok=True)
    new_key(path, passphrase)
    return unlock(path, passphrase)


def is_office_key(folder: Path, key: SigningKey) -> bool:
    """Return whether the ledger has this key for the office."""
    return key.public == _read_office_key(folder)


def _read_office_key(folder: Path) -> bytes:
    with read_ledger(folder / LEDGER) as view:
        party = view.party(OFFICE)
    return b"" if party is None else party.public_key


def find_reader_file(folder: Path, head: Head) -> Path:
    """Return the folder's file with a key that opens a generation, or raise InputError."""
    for path in (folder / KEY, folder / DEPUTY_KEY):
        if path.is_file() and public_key(path) in dict(head.readers):
            return path
    text = "has no key that opens the copy; add --recover, and enter the office's recovery code"
    if _is_deputy(folder) and head == open_store(folder).list_heads()[0].head:
        text = (
            "is the deputy, but its copy is not encrypted for its key yet. The office's running "
            "node does that about a minute after the proposal is enacted, so try again then. If "
            "the office is lost, add --recover, and enter its recovery code"
        )
    raise build_stop("copy_locked", [Problem(str(folder), text)])


def _is_deputy(folder: Path) -> bool:
    with read_ledger(folder / LEDGER) as view:
        deputy, path = get_deputy(view.genesis, view), folder / DEPUTY_KEY
    return deputy is not None and path.is_file() and public_key(path) == deputy.public_key


def open_with_code(folder: Path, head: Head, code: str) -> SigningKey:
    """Return the key that made a generation; raise InputError if the recovery code is another."""
    # An office of release 0.3 copies a damaged file unchecked, but earlier heads have the same key.
    heads = [head, *(signed.head for signed in open_store(folder).list_heads())]
    files = (item.recovery_file for item in heads if item.office_key == head.office_key)
    try:
        return open_recovery_file(next(filter(_is_json, files), b""), code)
    except InputError as error:
        text = "this recovery code does not open the copy; only the latest code at its time does"
        raise build_stop("copy_locked", [Problem(str(folder), text)]) from error


def _is_json(content: bytes) -> bool:
    try:
        json.loads(content)
    except ValueError, RecursionError:
        return False
    return True
