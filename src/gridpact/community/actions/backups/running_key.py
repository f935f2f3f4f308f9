"""The office's key in a running node or web server, and its handover when it is replaced.

Such a program does not know the new passphrase. So it keeps a temporary key in memory, and names it
in a file that the office's key has signed. The new key is encrypted for that temporary key, and
never for the old key, which may have been stolen.
"""

from contextlib import suppress
from pathlib import Path
from threading import Lock

import msgspec
from nacl.exceptions import CryptoError
from nacl.utils import random

from gridpact.community.office import KEY
from gridpact.core.codec import PublicKey, tagged_hash
from gridpact.core.errors import InputError, StoreError
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.log import get_logger
from gridpact.node.engine.signature_worker import verify_signature
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey, public_key, unlock_with

PROGRAMS = NODE, SERVER = ".node-key-handover", ".server-key-handover"
"""The file of each program. They are hidden, so that no backup has them."""

_log = get_logger(__name__)


class _Handover(msgspec.Struct, frozen=True):
    reader: PublicKey
    """The program's temporary key."""
    signature: bytes
    """The office's signature of `reader`, which shows that the program has the office's key."""
    sealed_seed: bytes = b""
    """The office's new key, encrypted for `reader`."""


class RunningKey:
    """The unlocked key of a folder's office, which follows its file. Any thread may use it."""

    def __init__(self, folder: Path, key: SigningKey | None) -> None:
        self._folder, self._key = folder, key
        self._tried = key and key.public
        self._reader = SigningKey(random(SEED_BYTES))
        self._path: Path | None = None
        self._lock = Lock()

    def follow(self, program: str) -> None:
        """Ask for the keys that will replace this one, as one of `PROGRAMS`."""
        with self._lock:
            self._path = self._folder / program
            self._adopt(self._key)

    def adopt(self, key: SigningKey) -> None:
        """Use a key that the caller has unlocked."""
        with self._lock:
            self._tried = key.public
            self._adopt(key)

    @property
    def is_unlocked(self) -> bool:
        """Whether there is a key, which may be a replaced one."""
        return self._key is not None

    def refresh(self) -> SigningKey | None:
        """Return the key. A new file without a handover is tried with GRIDPACT_PASSPHRASE."""
        path = self._folder / KEY
        with self._lock:
            if self._path and path.is_file() and (public := public_key(path)) != self._tried:
                self._tried = public
                try:
                    self._adopt(self._receive(self._path, public) or unlock_with(path))
                except InputError:
                    _log.warning("the office has a new key; restart with its passphrase")
            return self._key

    def _adopt(self, key: SigningKey | None) -> None:
        self._key = key
        if self._path is not None and key is not None:
            # On a full or read-only disk the program must still run.
            with suppress(StoreError):
                _write(self._path, self._reader.public, key, b"")

    def _receive(self, path: Path, public: bytes) -> SigningKey | None:
        if (handover := _read(path)) is not None:
            with suppress(CryptoError):
                key = SigningKey(self._reader.open(handover.sealed_seed))
                return key if key.public == public else None
        return None


def hand_over(folder: Path, old: SigningKey, new: SigningKey) -> None:
    """Give the office's new key to the running programs that have the old one."""
    for path in (folder / program for program in PROGRAMS):
        handover = _read(path)
        if handover is not None and verify_signature(
            old.public, _digest(handover.reader), handover.signature
        ):
            # The new signature lets a program that sleeps through this key get the next one.
            _write(path, handover.reader, new, new.seal_for(handover.reader))


def _digest(reader: bytes) -> bytes:
    return tagged_hash(b"gridpact/key-handover/v1", reader)


def _read(path: Path) -> _Handover | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=_Handover)
    except OSError, msgspec.MsgspecError:
        return None


def _write(path: Path, reader: bytes, signer: SigningKey, sealed_seed: bytes) -> None:
    handover = _Handover(reader, signer.sign(_digest(reader)), sealed_seed)
    write_atomically(path, msgspec.json.encode(handover), OWNER_ONLY)
