"""The whole ledger as one file, to be audited elsewhere."""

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
    """Copy the ledger as it is at one moment into a ZIP file that vanishes once it is closed.

    Args:
        ledger: its folder; a command may write it meanwhile.
        name: of the folder in the file.
    Raises:
        StoreError: the disk refused, or has damaged the ledger.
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
    """Read a file from its beginning, a part at a time, and close it."""
    with file:
        file.seek(0)
        while part := file.read(PART_BYTES):
            yield part
