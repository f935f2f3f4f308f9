"""Ed25519 keys in files: the public half in clear, the secret sealed with a passphrase.

Argon2id makes the key of a SecretBox out of the passphrase; the file says with which effort. A key
without a passphrase is for tests and networks of one machine, and is written only when asked for.
Secrets are in no log, no error and no representation.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated

import msgspec
from msgspec import Meta
from nacl.bindings import (
    crypto_sign,
    crypto_sign_ed25519_sk_to_curve25519,
    crypto_sign_seed_keypair,
)
from nacl.exceptions import CryptoError
from nacl.public import PrivateKey, SealedBox
from nacl.pwhash import argon2id
from nacl.secret import SecretBox
from nacl.utils import random

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node.engine.signature_worker import verify_signature

PASSPHRASE = "GRIDPACT_PASSPHRASE"  # noqa: S105 (the name of a variable)
"""Environment variable that unlocks keys of processes without a terminal."""
SEED_BYTES = 32
SIGNATURE_BYTES = 64
MEMORY_MAX = 1 << 30
"""Bytes; a damaged file must not ask for more."""
OPERATIONS_MAX = 16
FORMAT = "gridpact/key/v1"
_ROTATION = b"gridpact/rotation/v1"
_OTHERS = stat.S_IRWXG | stat.S_IRWXO


@dataclass(frozen=True, slots=True)
class Effort:
    """What each try of a passphrase costs."""

    operations: int = argon2id.OPSLIMIT_MODERATE
    memory: int = argon2id.MEMLIMIT_MODERATE
    """Bytes."""


class _Sealed(msgspec.Struct, frozen=True, forbid_unknown_fields=True, tag="sealed"):
    salt: bytes
    operations: Annotated[int, Meta(ge=1, le=OPERATIONS_MAX)]
    memory: Annotated[int, Meta(ge=argon2id.MEMLIMIT_MIN, le=MEMORY_MAX)]
    box: bytes


class _Unprotected(msgspec.Struct, frozen=True, forbid_unknown_fields=True, tag="unprotected"):
    seed: bytes


class _Document(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    format: str
    public: str
    """Hexadecimal."""
    secret: _Sealed | _Unprotected


class SigningKey:
    """A key that is unlocked. Shows its public half only."""

    __slots__ = ("_secret", "public")

    def __init__(self, seed: bytes) -> None:
        self.public, self._secret = crypto_sign_seed_keypair(seed)

    def sign(self, data: bytes) -> bytes:
        """Return the signature over the data, 64 bytes."""
        return crypto_sign(data, self._secret)[:SIGNATURE_BYTES]

    def open(self, box: bytes) -> bytes:
        """Open a `SealedBox`; CryptoError says that it is for another key, or damaged."""
        secret = crypto_sign_ed25519_sk_to_curve25519(self._secret)
        return bytes(SealedBox(PrivateKey(secret)).decrypt(box))

    def __repr__(self) -> str:
        return f"SigningKey({self.public.hex()})"

    def __reduce__(self) -> tuple[object, ...]:
        raise TypeError("a key is not copied; open its file where it is needed")


class Rotation(msgspec.Struct, frozen=True):
    """The old key's word for the new one; a peer checks it with `check_rotation`."""

    number: int
    """Of the new key."""
    old_public: bytes
    new_public: bytes
    signature: bytes


def key_path(folder: Path, number: int) -> Path:
    """Return the path of a key by its number."""
    return folder / f"key-{number}.json"


def new_key(
    path: Path, passphrase: bytes | None, *, effort: Effort | None = None, seed: bytes | None = None
) -> bytes:
    """Write a key that is not there yet, and return its public half.

    Args:
        passphrase: seals it; None leaves it unprotected.
        seed: 32 bytes of a key that is known already; else the operating system's randomness.
    Raises:
        InputError: there is a key, or the passphrase is empty.
        StoreError: the disk refused.
    """
    if path.exists():
        raise InputError([Problem(str(path), "is there; a key is never overwritten")])
    seed = random(SEED_BYTES) if seed is None else seed
    _write(path, seed, passphrase, effort or Effort())
    return SigningKey(seed).public


def public_key(path: Path) -> bytes:
    """Return the public half, 32 bytes, without a passphrase.

    Raises:
        InputError: no such file, damaged, or readable by others.
    """
    return bytes.fromhex(_read(path).public)


def is_sealed(path: Path) -> bool:
    """Tell whether a passphrase is needed; raises like `public_key`."""
    return isinstance(_read(path).secret, _Sealed)


def unlock(path: Path, passphrase: bytes | None = None) -> SigningKey:
    """Read a key.

    Raises:
        InputError: no such file, damaged, readable by others, or the passphrase is missing or
            wrong.
    """
    return SigningKey(_seed(path, passphrase))


def unlock_with(
    path: Path,
    *,
    passphrase_file: Path | None = None,
    prompt: Callable[[str], str] | None = None,
) -> SigningKey:
    """Read a key, with the passphrase from a file, the environment or a person.

    Args:
        passphrase_file: for unattended starts; only its owner may read it.
        prompt: asks a person; called only when nothing else has the passphrase.
    Raises:
        InputError: as `unlock`; also when others can read the passphrase.
    """
    if not is_sealed(path):
        return unlock(path)
    return unlock(path, find_passphrase(str(path), passphrase_file, prompt))


def find_passphrase(
    what: str, passphrase_file: Path | None, prompt: Callable[[str], str] | None
) -> bytes | None:
    """Take a passphrase from a file, the environment or a person; None without any of them."""
    if passphrase_file is not None:
        return _read_private(passphrase_file).removesuffix(b"\n").removesuffix(b"\r")
    if (named := os.environ.get(PASSPHRASE)) is not None:
        return named.encode()
    return None if prompt is None else prompt(f"Passphrase for {what}: ").encode()


def change_passphrase(
    path: Path,
    old: bytes | None,
    new: bytes | None,
    *,
    effort: Effort | None = None,
    into: Path | None = None,
) -> None:
    """Seal a key anew; the file is replaced whole or not at all.

    Args:
        into: another file for it, so that both passphrases open the key.
    Raises:
        InputError: as `unlock` for the old passphrase, or the new one is empty.
        StoreError: the disk refused; the old file is still there.
    """
    _write(into or path, _seed(path, old), new, effort or Effort())


def check_rotation(rotation: Rotation, *, chain: bytes, name: str, known: bytes) -> bool:
    """Check that the known key of a member vouches for the new one."""
    said = rotation_bytes(chain, name, rotation.old_public, rotation.new_public)
    return rotation.old_public == known and verify_signature(known, said, rotation.signature)


def rotation_bytes(chain: bytes, name: str, old: bytes, new: bytes) -> bytes:
    """Return what the old key signs; only the name has no fixed length, so all is unambiguous."""
    return b"".join((_ROTATION, chain, name.encode(), old, new))


def _seed(path: Path, passphrase: bytes | None) -> bytes:
    document = _read(path)
    secret = document.secret
    if isinstance(secret, _Unprotected):
        seed = secret.seed
    elif passphrase is None:
        raise _bad(path, f"is sealed; name a passphrase file, or set {PASSPHRASE}")
    else:
        key = _box_key(path, passphrase, secret)
        try:
            seed = SecretBox(key).decrypt(secret.box)
        except (CryptoError, ValueError, TypeError) as error:
            raise _bad(path, "wrong passphrase, or damaged; try again, or restore it") from error
    if len(seed) != SEED_BYTES or crypto_sign_seed_keypair(seed)[0].hex() != document.public:
        raise _bad(path, "damaged: its two halves do not belong together; restore it")
    return seed


def _box_key(path: Path, passphrase: bytes, sealed: _Sealed) -> bytes:
    """Derive the key of the box.

    Raises:
        InputError: there is too little memory for the work that makes guessing slow.
    """
    try:
        return argon2id.kdf(
            SecretBox.KEY_SIZE, passphrase, sealed.salt, sealed.operations, sealed.memory
        )
    except CryptoError as error:
        mib = sealed.memory // 2**20
        raise _bad(path, f"opening it takes {mib} MiB of memory; give this process more") from error


def _write(path: Path, seed: bytes, passphrase: bytes | None, effort: Effort) -> None:
    secret: _Sealed | _Unprotected
    if passphrase is None:
        secret = _Unprotected(seed)
    elif not passphrase:
        raise _bad(path, "an empty passphrase protects nothing; choose one")
    else:
        salt = random(argon2id.SALTBYTES)
        sealed = _Sealed(salt, effort.operations, effort.memory, b"")
        box = bytes(SecretBox(_box_key(path, passphrase, sealed)).encrypt(seed))
        secret = msgspec.structs.replace(sealed, box=box)
    document = _Document(FORMAT, SigningKey(seed).public.hex(), secret)
    write_atomically(path, msgspec.json.format(msgspec.json.encode(document)) + b"\n", OWNER_ONLY)


def _read(path: Path) -> _Document:
    data = _read_private(path)
    try:
        document = msgspec.json.decode(data, type=_Document)
        public = bytes.fromhex(document.public)
    except (msgspec.MsgspecError, ValueError) as error:
        raise _bad(path, f"not a key file, or damaged ({error}); restore it") from error
    if document.format != FORMAT or len(public) != SEED_BYTES:
        raise _bad(path, f"not a key of the format {FORMAT}; use the program that made it")
    return document


def _read_private(path: Path) -> bytes:
    """Read a file that only its owner may read."""
    try:
        with path.open("rb") as file:
            mode = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
            if mode & _OTHERS:
                raise _bad(path, f"mode {mode:03o} lets others read it; chmod 600 {path.name}")
            return file.read()
    except OSError as error:
        raise _bad(path, f"cannot be read: {error.strerror}") from error


def _bad(path: Path, text: str) -> InputError:
    return InputError([Problem(str(path), text)])
