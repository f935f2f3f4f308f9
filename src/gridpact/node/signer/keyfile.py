"""Ed25519 key files: the public key in clear text, the seed encrypted with a passphrase.

Argon2id derives a SecretBox key from the passphrase, with cost parameters stored in the file.
Unencrypted keys are for tests and single-machine networks, and are written only on request. Secrets
never appear in logs, errors or `repr`.
"""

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
    crypto_sign_ed25519_pk_to_curve25519,
    crypto_sign_ed25519_sk_to_curve25519,
    crypto_sign_seed_keypair,
)
from nacl.exceptions import CryptoError
from nacl.public import PrivateKey, PublicKey, SealedBox
from nacl.pwhash import argon2id
from nacl.secret import SecretBox
from nacl.utils import random

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, TEXT_BYTES_MAX, read_bytes, too_large, write_atomically
from gridpact.node.engine.signature_worker import verify_signature

PASSPHRASE = "GRIDPACT_PASSPHRASE"  # noqa: S105 (the name of a variable)
CREDENTIAL = "gridpact-passphrase"
"""Environment variable that unlocks keys of processes without a terminal."""
SEED_BYTES = 32
SIGNATURE_BYTES = 64
MEMORY_MAX = 1 << 30
"""Maximum Argon2id memory in bytes, so that a corrupt file cannot demand more."""
OPERATIONS_MAX = 16
FORMAT = "gridpact/key/v1"
_ROTATION = b"gridpact/rotation/v1"
_OTHERS = stat.S_IRWXG | stat.S_IRWXO


@dataclass(frozen=True, slots=True)
class Effort:
    """Argon2id cost parameters, paid on each attempt at a passphrase."""

    operations: int = argon2id.OPSLIMIT_MODERATE
    memory: int = argon2id.MEMLIMIT_MODERATE
    """Memory cost in bytes."""


class _SealedSeed(msgspec.Struct, frozen=True, forbid_unknown_fields=True, tag="sealed"):
    salt: bytes
    operations: Annotated[int, Meta(ge=1, le=OPERATIONS_MAX)]
    memory: Annotated[int, Meta(ge=argon2id.MEMLIMIT_MIN, le=MEMORY_MAX)]
    box: bytes


class _PlainSeed(msgspec.Struct, frozen=True, forbid_unknown_fields=True, tag="unprotected"):
    seed: bytes


class _Document(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    format: str
    public: str
    """Public key in hexadecimal."""
    secret: _SealedSeed | _PlainSeed


class SigningKey:
    """An unlocked key that exposes only its public half."""

    __slots__ = ("_secret", "public")

    def __init__(self, seed: bytes) -> None:
        self.public, self._secret = crypto_sign_seed_keypair(seed)

    def sign(self, data: bytes) -> bytes:
        """Return the signature over the data, 64 bytes."""
        return crypto_sign(data, self._secret)[:SIGNATURE_BYTES]

    def open(self, box: bytes) -> bytes:
        """Decrypt a `SealedBox`; raise CryptoError if it is for another key or corrupt."""
        secret = crypto_sign_ed25519_sk_to_curve25519(self._secret)
        return bytes(SealedBox(PrivateKey(secret)).decrypt(box))

    def seal_for(self, reader: bytes) -> bytes:
        """Return this key's seed in a `SealedBox` that only the key `reader` opens."""
        recipient = PublicKey(crypto_sign_ed25519_pk_to_curve25519(reader))
        return bytes(SealedBox(recipient).encrypt(self._secret[:SEED_BYTES]))

    def __repr__(self) -> str:
        return f"SigningKey({self.public.hex()})"

    def __reduce__(self) -> tuple[object, ...]:
        raise TypeError("a signing key cannot be copied; open its file where it is needed")


class Rotation(msgspec.Struct, frozen=True):
    """A new key endorsed by the old one; peers verify it with `check_rotation`."""

    number: int
    """Number of the new key."""
    old_public: bytes
    new_public: bytes
    signature: bytes


def key_path(folder: Path, number: int) -> Path:
    """Return the path of a key by its number."""
    return folder / f"key-{number}.json"


def new_key(
    path: Path, passphrase: bytes | None, *, effort: Effort | None = None, seed: bytes | None = None
) -> bytes:
    """Write a new key file and return the public key.

    Args:
        passphrase: encrypts the key; None leaves it unencrypted.
        seed: the 32-byte seed of an existing key; by default a random one is generated.

    Raises:
        InputError: the file exists, or the passphrase is empty.
        StoreError: the write failed.
    """
    if path.exists():
        raise InputError([Problem(str(path), "already exists, and a key is never overwritten")])
    seed = random(SEED_BYTES) if seed is None else seed
    _write(path, seed, passphrase, effort or Effort())
    return SigningKey(seed).public


def public_key(path: Path) -> bytes:
    """Return the 32-byte public key, which needs no passphrase.

    Raises:
        InputError: the file is missing, corrupt or readable by other users.
    """
    return bytes.fromhex(_read(path).public)


def is_sealed(path: Path) -> bool:
    """Return whether the key needs a passphrase; raises like `public_key`."""
    return isinstance(_read(path).secret, _SealedSeed)


def unlock(path: Path, passphrase: bytes | None = None) -> SigningKey:
    """Read and decrypt a key.

    Raises:
        InputError: the file is missing, corrupt or readable by other users, or the passphrase is
            missing or wrong.
    """
    return SigningKey(_seed(path, passphrase))


def unlock_with(
    path: Path,
    *,
    passphrase_file: Path | None = None,
    prompt: Callable[[str], str] | None = None,
) -> SigningKey:
    """Unlock a key with a passphrase from a file, the environment or a prompt.

    Args:
        passphrase_file: a file for unattended starts, readable only by its owner.
        prompt: asks the operator; called only if no other source has the passphrase.

    Raises:
        InputError: as for `unlock`, or other users can read the passphrase file.
    """
    if not is_sealed(path):
        return unlock(path)
    return unlock(path, find_passphrase(str(path), passphrase_file, prompt))


def find_passphrase(
    what: str, passphrase_file: Path | None, prompt: Callable[[str], str] | None
) -> bytes | None:
    """Return the passphrase from a file, the environment, systemd or a prompt, or else None."""
    if passphrase_file is not None:
        return _read_private(passphrase_file).removesuffix(b"\n").removesuffix(b"\r")
    if (from_environment := os.environ.get(PASSPHRASE)) is not None:
        return from_environment.encode()
    if (credential := read_credential()) is not None:
        return credential
    return None if prompt is None else prompt(f"Passphrase for {what}: ").encode()


def read_credential() -> bytes | None:
    """Return the passphrase that systemd has decrypted for this service, if there is one."""
    folder = os.environ.get("CREDENTIALS_DIRECTORY")
    return read_bytes(path) if folder and (path := Path(folder, CREDENTIAL)).is_file() else None


def change_passphrase(
    path: Path,
    old: bytes | None,
    new: bytes | None,
    *,
    effort: Effort | None = None,
    into: Path | None = None,
) -> None:
    """Re-encrypt a key and replace its file atomically.

    Args:
        into: a separate output file, so that both passphrases unlock the key.

    Raises:
        InputError: as for `unlock` with the old passphrase, or the new one is empty.
        StoreError: the write failed; the old file is intact.
    """
    _write(into or path, _seed(path, old), new, effort or Effort())


def check_rotation(rotation: Rotation, *, chain: bytes, name: str, known: bytes) -> bool:
    """Return whether the member's known key has signed the new one."""
    sign_bytes = rotation_bytes(chain, name, rotation.old_public, rotation.new_public)
    return rotation.old_public == known and verify_signature(known, sign_bytes, rotation.signature)


def rotation_bytes(chain: bytes, name: str, old: bytes, new: bytes) -> bytes:
    """Return a rotation's sign bytes, which are unambiguous as only the name varies in length."""
    return b"".join((_ROTATION, chain, name.encode(), old, new))


def _seed(path: Path, passphrase: bytes | None) -> bytes:
    document = _read(path)
    secret = document.secret
    if isinstance(secret, _PlainSeed):
        seed = secret.seed
    elif passphrase is None:
        raise _key_error(path, f"is encrypted; name a passphrase file, or set {PASSPHRASE}")
    else:
        key = _box_key(path, passphrase, secret)
        try:
            seed = SecretBox(key).decrypt(secret.box)
        except (CryptoError, ValueError, TypeError) as error:
            raise _key_error(
                path, "wrong passphrase, or the file is damaged; try again, or restore it"
            ) from error
    if len(seed) != SEED_BYTES or crypto_sign_seed_keypair(seed)[0].hex() != document.public:
        raise _key_error(path, "damaged: its private and public key do not match; restore it")
    return seed


def _box_key(path: Path, passphrase: bytes, sealed: _SealedSeed) -> bytes:
    """Derive the SecretBox key from the passphrase.

    Raises:
        InputError: there is not enough memory for Argon2id.
    """
    try:
        return argon2id.kdf(
            SecretBox.KEY_SIZE, passphrase, sealed.salt, sealed.operations, sealed.memory
        )
    except CryptoError as error:
        mib = sealed.memory // 2**20
        raise _key_error(
            path, f"decrypting it takes {mib} MiB of memory; give this process more"
        ) from error


def _write(path: Path, seed: bytes, passphrase: bytes | None, effort: Effort) -> None:
    secret: _SealedSeed | _PlainSeed
    if passphrase is None:
        secret = _PlainSeed(seed)
    elif not passphrase:
        raise _key_error(path, "an empty passphrase protects nothing; choose one")
    else:
        salt = random(argon2id.SALTBYTES)
        sealed = _SealedSeed(salt, effort.operations, effort.memory, b"")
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
        raise _key_error(path, f"not a key file, or damaged ({error}); restore it") from error
    if document.format != FORMAT or len(public) != SEED_BYTES:
        raise _key_error(path, f"not a key of the format {FORMAT}; use the program that made it")
    return document


def _read_private(path: Path) -> bytes:
    """Read a file that only its owner may read."""
    try:
        with path.open("rb") as file:
            mode = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
            if mode & _OTHERS:
                raise _key_error(
                    path, f"mode {mode:03o} lets others read it; chmod 600 {path.name}"
                )
            # Read the very file whose mode was checked, and not its path again.
            if len(data := file.read(TEXT_BYTES_MAX + 1)) > TEXT_BYTES_MAX:
                raise too_large(str(path), TEXT_BYTES_MAX)
            return data
    except OSError as error:
        raise _key_error(path, f"cannot be read: {error.strerror}") from error


def _key_error(path: Path, text: str) -> InputError:
    return InputError([Problem(str(path), text)])
