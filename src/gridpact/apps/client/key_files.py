"""The files of a member's or a device's own key, and the rotation of that key through a server.

The new key is stored beside the old one before the ledger learns of it. A program whose key the
ledger no longer has looks into both files, so it needs no restart, even if the rotation was killed.
"""

import asyncio
import time
from abc import ABC, abstractmethod
from pathlib import Path

from gridpact.apps.client.server import Market, Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import sync_folder
from gridpact.core.model import Verdict
from gridpact.ledger.rules.transactions import Kind, RotateKey
from gridpact.node.signer import keyfile
from gridpact.node.signer.keyfile import SigningKey

BARRIER_S = 60
"""Seconds to wait for the barrier that puts a new key in force."""
POLL_S = 0.5
_ATTEMPTS = 5
_RACES = (Verdict.NONCE_USED, Verdict.NONCE_AHEAD, Verdict.BAD_SIGNATURE)


class KeyFile(ABC):
    """A key's file, and the file of its successor during a rotation."""

    def __init__(self, path: Path) -> None:
        self.path, self.next_path = path, path.with_name(f"{path.name}.next")

    @abstractmethod
    def read_public_key(self, path: Path) -> bytes:
        """Return the public key in one of the two files; raise InputError if it is unreadable."""

    @abstractmethod
    def unlock(self, path: Path) -> SigningKey:
        """Return the key in one of the two files; raise InputError if it is unreadable."""

    @abstractmethod
    def create_next(self) -> None:
        """Store a new key in `next_path`, as well protected as the present one."""

    def find_key(self, public_key: bytes) -> SigningKey | None:
        """Return the key that has this public key, if either file has it."""
        for path in (self.next_path, self.path):  # in the direction in which a key moves
            try:
                if self.read_public_key(path) == public_key:
                    return self.unlock(path)
            except InputError, FileNotFoundError:
                continue
        return None


class MemberKeyFile(KeyFile):
    """A file of `gridpact meter key`."""

    def __init__(self, path: Path, passphrase_file: Path | None) -> None:
        super().__init__(path)
        self._passphrase_file = passphrase_file

    def read_public_key(self, path: Path) -> bytes:
        """Return the public key, which needs no passphrase."""
        return keyfile.public_key(path)

    def unlock(self, path: Path) -> SigningKey:
        """Decrypt the key."""
        return keyfile.unlock_with(path, passphrase_file=self._passphrase_file)

    def create_next(self) -> None:
        """Store a new key with the same passphrase."""
        passphrase = None
        if keyfile.is_sealed(self.path):
            passphrase = keyfile.find_passphrase(str(self.path), self._passphrase_file, None)
        keyfile.new_key(self.next_path, passphrase)


async def rotate_key(server: Server, market: Market, party: str, file: KeyFile) -> bytes:
    """Replace a party's key on the ledger and in its file; return the new public key.

    Raises:
        InputError: the ledger has neither of the two keys, or rejects the rotation.
        ServerError: the server does not respond, or the key is not in force in time.
    """
    signer = Signer(party, file.unlock(file.path), market, file.find_key)
    await signer.last_nonce(server)  # A wrong key must leave no file behind.
    # The key of an interrupted run is kept, because its transaction may still be on the way.
    is_first_run = not file.next_path.exists()
    if is_first_run:
        file.create_next()
    public_key = file.read_public_key(file.next_path)
    verdict = await _send_rotation(server, signer, public_key)
    if verdict != Verdict.ACCEPTED:
        if is_first_run:
            file.next_path.unlink()
        reason = verdict.name.lower().replace("_", " ")
        text = f"the server rejected the new key: {reason}. Ask your community's office for one"
        raise InputError([Problem(str(file.path), text)])
    deadline = time.monotonic() + BARRIER_S
    while True:
        await signer.last_nonce(server)
        if signer.key.public == public_key:
            break
        if time.monotonic() > deadline:
            raise ServerError("the market has not put the new key in force; repeat the command")
        await asyncio.sleep(POLL_S)
    file.next_path.replace(file.path)
    sync_folder(file.path.parent)
    return public_key


async def _send_rotation(server: Server, signer: Signer, public_key: bytes) -> Verdict:
    for _ in range(_ATTEMPTS):  # A running meter or agent signs with the same key.
        nonce = await signer.last_nonce(server) + 1
        if signer.key.public == public_key:
            return Verdict.ACCEPTED
        signed = signer.sign(nonce, Kind.ROTATE_KEY, RotateKey(public_key, 0), None)
        (verdict,) = await server.submit([signed])
        if verdict not in _RACES:
            return verdict
    raise ServerError("other transactions of this key kept coming first; repeat the command")
