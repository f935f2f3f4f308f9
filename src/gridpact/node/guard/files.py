"""The guard's memory on disk, in the signer's folder, which no backup restores."""

import os
import struct
import zlib
from pathlib import Path

import msgspec

from gridpact.core.errors import StoreError
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.log import get_logger
from gridpact.node.guard.witness import Evidence
from gridpact.node.signer.statements import Statement
from gridpact.node.storage.errors import store_errors

SYNCED = "peer-signatures"
RECENT = "peer-signatures.recent"
EVIDENCE = "evidence.json"
_HEAD = struct.Struct("<II")
"""Length and CRC-32 of the body."""

_log = get_logger(__name__)


class StatementFiles:
    """The peers' latest statements, in two files.

    One is overwritten in place without a sync, which is cheap and survives a killed process. A
    power cut can tear it, and then the other one counts, which is replaced atomically.

    Raises:
        StoreError: a file cannot be read or written.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        with store_errors(folder):
            self._recent = os.open(folder / RECENT, os.O_WRONLY | os.O_CREAT, OWNER_ONLY)

    def read(self) -> list[Statement]:
        """Return the statements of both files."""
        return [*self._read_file(SYNCED), *self._read_file(RECENT)]

    def write(self, statements: list[Statement]) -> None:
        """Store statements so that they survive the end of this process."""
        with store_errors(self._folder):
            os.pwrite(self._recent, _encode(statements), 0)

    def sync(self, statements: list[Statement]) -> None:
        """Store statements so that they survive a power cut."""
        write_atomically(self._folder / SYNCED, _encode(statements), OWNER_ONLY)

    def close(self) -> None:
        """Close the files."""
        os.close(self._recent)

    def _read_file(self, name: str) -> list[Statement]:
        path = self._folder / name
        with store_errors(self._folder):
            data = path.read_bytes() if path.exists() else b""
        if not data:
            return []
        try:
            size, checksum = _HEAD.unpack_from(data)
            body = data[_HEAD.size : _HEAD.size + size]
            if zlib.crc32(body) == checksum:
                return msgspec.msgpack.decode(body, type=list[Statement])
        except struct.error, msgspec.MsgspecError:
            pass
        # The peers' next messages replace the contents, so this is no reason to stay down.
        _log.warning("damaged file is ignored", file=str(path))
        return []


def _encode(statements: list[Statement]) -> bytes:
    body = msgspec.msgpack.encode(statements)
    return _HEAD.pack(len(body), zlib.crc32(body)) + body


def read_evidence(folder: Path) -> tuple[Evidence, ...]:
    """Return the evidence in a signer's folder; raise StoreError if its file is damaged."""
    path = folder / EVIDENCE
    try:
        return msgspec.json.decode(path.read_bytes(), type=tuple[Evidence, ...])
    except FileNotFoundError:
        return ()
    except (OSError, msgspec.MsgspecError) as error:
        text = f"{path}: cannot be read ({error}); move it away, and the peers send theirs again"
        raise StoreError(text) from error


def write_evidence(folder: Path, evidence: tuple[Evidence, ...]) -> None:
    """Replace the evidence in a signer's folder; raise StoreError if that fails."""
    text = msgspec.json.format(msgspec.json.encode(evidence)) + b"\n"
    write_atomically(folder / EVIDENCE, text, OWNER_ONLY)
