"""A signer's folder: its settings, keys and sign state.

The folder is excluded from node backups, because an older copy would allow double-signing.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import msgspec

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.protocol import Position
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, read_bytes, write_atomically
from gridpact.node.signer.cometbft_signer import CometbftPosition
from gridpact.node.signer.keyfile import (
    Effort,
    Rotation,
    SigningKey,
    change_passphrase,
    is_sealed,
    key_path,
    new_key,
    public_key,
    rotation_bytes,
    unlock,
)
from gridpact.node.signer.recovery import Behind, Permission, Recovery
from gridpact.node.signer.sign_state import PositionFile, create_position, read_position

SETTINGS = "signer.json"
POSITION = "position"
SOCKET = "signer.sock"
"""Socket on which the signer listens for a replica, or CometBFT listens for the signer."""
FORMAT = "gridpact/signer/v1"


class Settings(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Settings of a signer, stored as `signer.json` in its folder."""

    format: str
    kind: str
    """Engine that the signer serves; for a protocol family, its first engine."""
    chain: str
    """Genesis hash, 32 bytes in hexadecimal."""
    name: str
    """Name of the validator."""
    key: int = 1
    """Number of the active key."""
    chain_id: str = ""
    """CometBFT's chain ID."""


@dataclass(frozen=True, slots=True)
class SignerInfo:
    """The public state of a signer."""

    settings: Settings
    public: bytes
    """Public half of the active key."""
    position: Position
    behind: Behind | None
    allowed: Permission | None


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
    """Create the folder of a new signer and return its first public key.

    Args:
        folder: an empty or absent folder.
        kind: the engine that the signer serves.
        chain: the genesis hash, 32 bytes.
        passphrase: encrypts the key; None leaves it unencrypted.
        effort: the cost of deriving a key from the passphrase.
        chain_id: CometBFT's chain ID.

    Raises:
        InputError: the folder is not empty, or the passphrase is empty.
        StoreError: a write failed.
    """
    if folder.exists() and any(folder.iterdir()):
        raise InputError([Problem(str(folder), "is not empty; a signer needs a new folder")])
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    public = new_key(key_path(folder, 1), passphrase, effort=effort)
    bind_key(folder, kind=kind, chain=chain, name=name, chain_id=chain_id)
    return public


def bind_key(folder: Path, *, kind: str, chain: bytes, name: str, chain_id: str = "") -> None:
    """Add settings and a sign state for one chain to a folder that has a key; see `make_key`.

    A signer that is bound already stays as it is, because a new sign state could sign twice.

    Raises:
        InputError: the key is missing.
    """
    if (folder / SETTINGS).exists():
        public_key(key_path(folder, read_settings(folder).key))
        return
    public_key(key_path(folder, 1))
    if not (folder / POSITION).exists():
        create_position(folder / POSITION, first_position(kind))
    _write_settings(folder, Settings(FORMAT, kind, chain.hex(), name, 1, chain_id))


def read_settings(folder: Path) -> Settings:
    """Read `signer.json`; raise InputError if it is missing or invalid."""
    path = folder / SETTINGS
    try:
        settings = msgspec.json.decode(read_bytes(path), type=Settings)
    except (OSError, msgspec.MsgspecError) as error:
        raise InputError(
            [Problem(str(path), f"is not a valid settings file of a signer: {error}")]
        ) from error
    if settings.format != FORMAT:
        raise InputError(
            [
                Problem(
                    str(path), f"has the format {settings.format}, but this release reads {FORMAT}"
                )
            ]
        )
    if settings.kind not in ENGINES:
        known = ", ".join(ENGINES)
        raise InputError([Problem(str(path), f"kind {settings.kind!r} is not one of: {known}")])
    return settings


def show(folder: Path) -> SignerInfo:
    """Return the public state of a signer, which may be running.

    Raises:
        InputError: the folder is not a signer's.
        StoreError: its files are corrupt.
    """
    settings = read_settings(folder)
    recovery = Recovery(folder)
    return SignerInfo(
        settings,
        public_key(key_path(folder, settings.key)),
        read_position(folder / POSITION, type(first_position(settings.kind))),
        recovery.behind,
        recovery.allowed,
    )


def allow(folder: Path) -> Permission:
    """Allow a node that was restored from an older copy to resume; the sign state is unchanged.

    Raises:
        InputError: no start was rejected.
        StoreError: the signer is running; stop it first.
    """
    position_type = type(first_position(read_settings(folder).kind))
    # Opening the sign state takes its lock, which proves that no signer is running.
    locked_file = PositionFile(folder / POSITION, position_type)
    try:
        return Recovery(folder).allow()
    finally:
        locked_file.close()


def list_keys(folder: Path) -> dict[int, bytes]:
    """Return the public halves of the folder's keys, by number."""
    keys = {}
    for path in folder.glob("key-*.json"):
        if (number := path.stem.removeprefix("key-")).isdecimal():
            with suppress(InputError):  # erased meanwhile, or damaged and therefore of no use
                keys[int(number)] = public_key(path)
    return keys


def unlock_successor(
    folder: Path, number: int, passphrase: bytes | None, effort: Effort | None = None
) -> tuple[SigningKey, SigningKey]:
    """Return a key and the next one, which is created with the same protection if it is missing.

    An existing successor is kept, because an interrupted rotation may have announced it already.

    Raises:
        InputError: as for `unlock` and `new_key`.
    """
    old_path, new_path = key_path(folder, number), key_path(folder, number + 1)
    old = unlock(old_path, passphrase)
    if not new_path.exists():
        new_key(new_path, passphrase if is_sealed(old_path) else None, effort=effort)
    return old, unlock(new_path, passphrase)


def endorse_successor(
    folder: Path, number: int, passphrase: bytes | None, effort: Effort | None = None
) -> Rotation:
    """Return a key's statement that the next key replaces it; see `unlock_successor`.

    The next key stays inactive until `use_key`, because the other validators must learn it first.
    """
    settings = read_settings(folder)
    old, new = unlock_successor(folder, number, passphrase, effort)
    data = rotation_bytes(bytes.fromhex(settings.chain), settings.name, old.public, new.public)
    return Rotation(number + 1, old.public, new.public, old.sign(data))


def use_key(folder: Path, number: int) -> bytes:
    """Activate another key of the folder, also in a running signer; return its public half."""
    public = public_key(key_path(folder, number))
    _write_settings(folder, msgspec.structs.replace(read_settings(folder), key=number))
    return public


def first_position(kind: str) -> Position:
    """Return the sign state of a signer that has signed nothing."""
    return protocol_of(kind).promises.none if ENGINES[kind].protocol else CometbftPosition()


def _write_settings(folder: Path, settings: Settings) -> None:
    write_atomically(
        folder / SETTINGS, msgspec.json.format(msgspec.json.encode(settings)) + b"\n", OWNER_ONLY
    )


def reseal(folder: Path, prompt: Callable[[str], str]) -> None:
    """Encrypt the keys with a new passphrase; the signer should be stopped.

    Args:
        prompt: asks the operator for a passphrase; an empty new one is rejected.

    Raises:
        InputError: the old passphrase is wrong, or the new one was not repeated correctly.
        StoreError: the write failed; the old file is intact.
    """
    path = key_path(folder, read_settings(folder).key)
    old = prompt(f"Passphrase of {path}").encode() if is_sealed(path) else None
    new, again = prompt("New passphrase"), prompt("Repeat the new passphrase")
    if new != again:
        raise InputError([Problem(str(path), "the two new passphrases differ; try again")])
    # The active key comes last, so that its old passphrase repeats an interrupted change.
    for other in (key_path(folder, number) for number in list_keys(folder)):
        if other != path:
            try:
                change_passphrase(other, old, new.encode())
            except InputError:
                unlock(path, old)
                unlock(other, new.encode())
    change_passphrase(path, old, new.encode())
