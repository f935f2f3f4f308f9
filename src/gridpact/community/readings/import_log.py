"""The digests of imported meter files and statements, by which the inbox recognises a repeat."""

import hashlib
from typing import TYPE_CHECKING

from gridpact.community.json_lists import read_list, write_list
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.limits import BYTES_MAX

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

IMPORT_LOG = "imported-files.json"
_HEAD_BYTES = 2**20


def hash_file(path: Path) -> str:
    """Return the SHA-256 digest of a file, or of its size and start if no reader accepts that size.

    Raises:
        InputError: the file cannot be read.
    """
    try:
        with path.open("rb") as file:
            if (size := path.stat().st_size) > BYTES_MAX:
                return hashlib.sha256(b"%d %b" % (size, file.read(_HEAD_BYTES))).hexdigest()
            return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError as error:
        text = Message("cannot be read: {reason}", reason=str(error.strerror))
        raise InputError([Problem(path.name, text)]) from error


def read_imported(folder: Path) -> set[str]:
    """Return the digests of the files that a community has imported."""
    return set(read_list(folder / IMPORT_LOG, str))


def record_imported(folder: Path, digests: Iterable[str]) -> None:
    """Add digests to the log."""
    known = read_imported(folder)
    if new := set(digests) - known:
        write_list(folder / IMPORT_LOG, sorted(known | new))


def unrecord_imported(folder: Path, digests: set[str]) -> None:
    """Remove digests from the log, so that their files count as new."""
    if digests:
        write_list(folder / IMPORT_LOG, sorted(read_imported(folder) - digests))
