"""A signer's folder: its settings, its keys, how far it has gone.

The folder is not part of a backup of the node: an older copy of it would let a key sign twice.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import msgspec

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.protocol import Position
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node.signer.cometbft_signer import CometbftPosition
from gridpact.node.signer.keyfile import (
    Effort,
    Rotation,
    change_passphrase,
    is_sealed,
    key_path,
    new_key,
    public_key,
    rotation_bytes,
    unlock,
)
from gridpact.node.signer.recovery import Allowed, Behind, Recovery
from gridpact.node.signer.sign_state import PositionFile, create_position, read_position

SETTINGS = "signer.json"
POSITION = "position"
SOCKET = "signer.sock"
"""Where a replica reaches its signer, and where CometBFT listens for its own."""
FORMAT = "gridpact/signer/v1"


class Settings(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What a signer needs to know, as `signer.json` in its folder."""

    format: str
    kind: str
    """Engine for whose replicas it signs; of a family of protocols the first."""
    chain: str
    """Name of the chain, 32 bytes in hexadecimal."""
    name: str
    """Of the member."""
    key: int = 1
    """Number of the key in use."""
    chain_id: str = ""
    """What CometBFT calls the chain."""


@dataclass(frozen=True, slots=True)
class Shown:
    """What a person may see of a signer."""

    settings: Settings
    public: bytes
    """Of the key in use."""
    position: Position
    behind: Behind | None
    allowed: Allowed | None


def make_key(
    folder: Path,
    *,
    kind: str,
    chain: bytes,
    name: str,
    passphrase: bytes | None,
    effort: Effort | None = None,
    chain_id: str = "",
) -> bytes:
    """Make the folder of a signer that has signed nothing, and return its first public key.

    Args:
        folder: empty or absent.
        kind: engine for which it signs.
        chain: name of the chain, 32 bytes.
        passphrase: seals the key; None leaves it unprotected.
        effort: to be spent on each try of the passphrase.
        chain_id: what CometBFT calls the chain.
    Raises:
        InputError: the folder is not empty, or the passphrase is.
        StoreError: the disk refused.
    """
    if folder.exists() and any(folder.iterdir()):
        raise InputError([Problem(str(folder), "is not empty; a signer begins in a new folder")])
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    public = new_key(key_path(folder, 1), passphrase, effort=effort)
    create_position(folder / POSITION, first_position(kind))
    _write_settings(folder, Settings(FORMAT, kind, chain.hex(), name, 1, chain_id))
    return public


def read_settings(folder: Path) -> Settings:
    """Read `signer.json`; InputError when it is missing or not one of ours."""
    path = folder / SETTINGS
    try:
        settings = msgspec.json.decode(path.read_bytes(), type=Settings)
    except (OSError, msgspec.MsgspecError) as error:
        raise InputError([Problem(str(path), f"no settings of a signer: {error}")]) from error
    if settings.format != FORMAT:
        raise InputError([Problem(str(path), f"is {settings.format}; this reads {FORMAT}")])
    if settings.kind not in ENGINES:
        known = ", ".join(ENGINES)
        raise InputError([Problem(str(path), f"kind {settings.kind!r} is not one of: {known}")])
    return settings


def show(folder: Path) -> Shown:
    """Return what people may see of a signer, also while it runs.

    Raises:
        InputError: no folder of a signer.
        StoreError: damaged.
    """
    settings = read_settings(folder)
    recovery = Recovery(folder)
    return Shown(
        settings,
        public_key(key_path(folder, settings.key)),
        read_position(folder / POSITION, type(first_position(settings.kind))),
        recovery.behind,
        recovery.allowed,
    )


def allow(folder: Path) -> Allowed:
    """Let a host go on that was restored from an older copy; its position stays where it is.

    Raises:
        InputError: no start was refused.
        StoreError: the signer runs; stop it first.
    """
    position_type = type(first_position(read_settings(folder).kind))
    held = PositionFile(folder / POSITION, position_type)
    try:
        return Recovery(folder).allow()
    finally:
        held.close()


def add_key(folder: Path, passphrase: bytes | None, *, effort: Effort | None = None) -> Rotation:
    """Make the next key beside the one in use, sealed with the same passphrase.

    Nothing signs with it before `use_key`: the others must know it first.

    Raises:
        InputError: as `unlock` and `new_key`.
    """
    settings = read_settings(folder)
    old = unlock(key_path(folder, settings.key), passphrase)
    number = settings.key + 1
    new_public = new_key(key_path(folder, number), passphrase, effort=effort)
    said = rotation_bytes(bytes.fromhex(settings.chain), settings.name, old.public, new_public)
    return Rotation(number, old.public, new_public, old.sign(said))


def use_key(folder: Path, number: int) -> bytes:
    """Sign with another key of the folder from the next start on, and return its public half."""
    public = public_key(key_path(folder, number))
    _write_settings(folder, msgspec.structs.replace(read_settings(folder), key=number))
    return public


def first_position(kind: str) -> Position:
    """Return the position of a signer that has signed nothing."""
    return protocol_of(kind).promises.none if ENGINES[kind].protocol else CometbftPosition()


def _write_settings(folder: Path, settings: Settings) -> None:
    write_atomically(
        folder / SETTINGS, msgspec.json.format(msgspec.json.encode(settings)) + b"\n", OWNER_ONLY
    )


def reseal(folder: Path, prompt: Callable[[str], str]) -> None:
    """Seal the key in use with another passphrase; the signer should not run.

    Args:
        prompt: asks a person; an empty new passphrase is refused.
    Raises:
        InputError: the old passphrase is wrong, or the new one was not repeated.
        StoreError: the disk refused; the old file is still there.
    """
    path = key_path(folder, read_settings(folder).key)
    old = prompt(f"Passphrase of {path}").encode() if is_sealed(path) else None
    new, again = prompt("New passphrase"), prompt("The same again")
    if new != again:
        raise InputError([Problem(str(path), "the new passphrase was not repeated; try again")])
    change_passphrase(path, old, new.encode())
