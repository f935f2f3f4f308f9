"""The key with which a node signs its duties: phases, tariffs, readings, carbon and certificates.

Each node has a party of its own for them, so that it never shares a nonce with the office or with
another node. A new key waits in a file of its own, and replaces `duty-key.json` once the ledger
has it for that party.
"""

from contextlib import suppress
from typing import TYPE_CHECKING

from nacl.utils import random

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import sync_folder
from gridpact.core.model import Party, Role
from gridpact.node.client.submitter import Author
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey, new_key, unlock_with

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gridpact.ledger.kernel import Entry

DUTY_KEY = "duty-key.json"
DUTY_KEYS, SEALED = "duty-key*", ".sealed"
"""Pattern of the present and the waiting keys without their suffix, and the suffix in a backup."""
SEALED_DUTY_KEY = f"duty-key{SEALED}"
"""File name of the duty key in a backup.

It is encrypted with the office's key, and decrypted when that key is first used in the copy.
"""
DUTY_ROLES = (
    Role.VALIDATOR
    | Role.OPERATOR
    | Role.PRICE_AUTHORITY
    | Role.METERING_OPERATOR
    | Role.GRID_COMPANY
    | Role.ISSUER
)
"""Roles of a node that can run a market alone."""


def has_duties(folder: Path) -> bool:
    """Return whether a node's folder has a key for duties."""
    return any(folder.glob(DUTY_KEYS))


def create_next_key(folder: Path, party: str) -> bytes:
    """Store a new duty key beside the present one, and return its public key."""
    seed = random(SEED_BYTES)
    return new_key(_locate_next_key(folder, party, SigningKey(seed).public), None, seed=seed)


def install_key(folder: Path, party: str, public_key: bytes) -> None:
    """Make the key that the ledger has for a party the folder's duty key, if it waits there."""
    # The name identifies the key, so a node and a command can both do this without a lock.
    with suppress(FileNotFoundError):
        _locate_next_key(folder, party, public_key).replace(folder / DUTY_KEY)
        sync_folder(folder)


def _locate_next_key(folder: Path, party: str, public_key: bytes) -> Path:
    # The party is part of the name, because any other party can adopt a public key.
    return folder / f"duty-key-{party}-{public_key.hex()}.json"


def open_duty_author(folder: Path, entries: Mapping[str, Entry]) -> Author:
    """Unlock a folder's duty key, and return it with the party that has it on the ledger.

    Raises:
        InputError: the key cannot be read, or no party has it.
    """
    if (folder / SEALED_DUTY_KEY).is_file() and not (folder / DUTY_KEY).is_file():
        text = "is encrypted, as in every backup; start the node once with the office's passphrase"
        raise InputError([Problem(str(folder / SEALED_DUTY_KEY), text)])
    parties = {
        name.removeprefix("party/"): value
        for name in entries
        if name.startswith("party/") and isinstance(value := entries[name].value, Party)
    }
    for name, party in parties.items():
        if party.roles & ~int(Role.MEMBER | Role.METER):
            install_key(folder, name, party.public_key)
    key = unlock_with(folder / DUTY_KEY)
    holders = {
        name: party.roles for name, party in parties.items() if party.public_key == key.public
    }
    if holders:  # any member can adopt a node's public key, so the validator comes first
        return Author(max(holders, key=lambda name: holders[name] & Role.VALIDATOR), key.sign)
    text = (
        f"no party of this ledger has the key {key.public.hex()}; restore the file from a backup, "
        f"or see `gridpact validator duty-key new {folder}`"
    )
    raise InputError([Problem(str(folder / DUTY_KEY), text)])
