"""Export of the ledger as a ZIP file for auditing elsewhere."""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import IO, TYPE_CHECKING
from zipfile import ZIP_DEFLATED, ZipFile

from gridpact.node.storage.backup import copy_ledger
from gridpact.node.storage.store import DATABASE, GENESIS

if TYPE_CHECKING:
    from collections.abc import Iterator

PART_BYTES = 2**18


def packed(ledger: Path, name: str) -> IO[bytes]:
    """Copy a snapshot of the ledger into a temporary ZIP file that is deleted on close.

    Args:
        ledger: ledger directory; a command may write to it concurrently.
        name: name of the directory inside the archive.

    Raises:
        StoreError: a disk operation failed, or the ledger is corrupt.
    """
    with TemporaryDirectory(prefix="gridpact-") as place:
        copy = Path(place) / name
        copy_ledger(ledger, copy)
        file = TemporaryFile()  # noqa: SIM115 - `parts` closes it
        with ZipFile(file, "w", ZIP_DEFLATED) as archive:
            for part in (GENESIS, DATABASE):
                archive.write(copy / part, f"{name}/{part}")
    return file


def parts(file: IO[bytes]) -> Iterator[bytes]:
    """Yield a file in chunks from its start, then close it."""
    with file:
        file.seek(0)
        while part := file.read(PART_BYTES):
            yield part
