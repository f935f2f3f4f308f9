"""The key with which a node signs its duties: phases, tariffs, readings, carbon and certificates.

Each node has a party of its own for them, so that it never shares a nonce with the office or with
another node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Party, Role
from gridpact.node.client.submitter import Author
from gridpact.node.signer.keyfile import unlock_with

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

    from gridpact.ledger.kernel import Entry

DUTY_KEY = "duty-key.json"
SEALED_DUTY_KEY = "duty-key.sealed"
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
    return (folder / DUTY_KEY).is_file() or (folder / SEALED_DUTY_KEY).is_file()


def open_duty_author(folder: Path, entries: Mapping[str, Entry]) -> Author:
    """Unlock a folder's duty key, and return it with the party that has it on the ledger.

    Raises:
        InputError: the key cannot be read, or no party has it.
    """
    if (folder / SEALED_DUTY_KEY).is_file() and not (folder / DUTY_KEY).is_file():
        text = "is encrypted, as in every backup; start the node once with the office's passphrase"
        raise InputError([Problem(str(folder / SEALED_DUTY_KEY), text)])
    key = unlock_with(folder / DUTY_KEY)
    holders = {
        name.removeprefix("party/"): entry.value.roles
        for name, entry in entries.items()
        if isinstance(entry.value, Party) and entry.value.public_key == key.public
    }
    if holders:  # any member can adopt a node's public key, so the validator comes first
        return Author(max(holders, key=lambda name: holders[name] & Role.VALIDATOR), key.sign)
    text = f"no party of this ledger has the key {key.public.hex()}; restore the file from a backup"
    raise InputError([Problem(str(folder / DUTY_KEY), text)])
