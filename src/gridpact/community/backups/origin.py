"""Recognition of a folder that was copied or put back with other tools.

A folder records its own path, so a copy has the path of its original. A folder that was moved or
renamed finds no community there, and takes the record over. It also records the inode and change
time of a marker file, which survive a rename but no copying.
"""

import os
import secrets
from contextlib import suppress
from pathlib import Path

from gridpact.community.database.batches import select_all_batches
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import select_last_numbers, select_last_serial
from gridpact.community.office import LEDGER
from gridpact.core.errors import GridpactError
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node.storage.predecessors import PREDECESSORS
from gridpact.node.storage.store import GENESIS

ORIGIN = ".origin"
"""File with the folder's path and the marker's stamp. It is hidden, so that no backup has it."""
_MARKER = ".origin-marker"


def list_genesis_files(folder: Path) -> list[bytes]:
    """Return the genesis of a folder's ledger, and then those of its frozen ones."""
    ledgers = [folder / LEDGER, *folder.glob(f"{PREDECESSORS}/*")]
    return [(ledger / GENESIS).read_bytes() for ledger in ledgers if (ledger / GENESIS).is_file()]


def _read_record(folder: Path) -> tuple[bytes, bytes]:
    """Return the recorded path and stamp. Each is empty if the folder has not recorded it."""
    with suppress(FileNotFoundError):
        path, _, stamp = (folder / ORIGIN).read_bytes().partition(b"\0")
        return path, stamp
    return b"", b""


def _stamp_marker(folder: Path) -> bytes:
    with suppress(FileNotFoundError):
        status = (folder / _MARKER).stat()
        return b"%d %d" % (status.st_ino, status.st_ctime_ns)
    return b""


def is_put_back(folder: Path) -> bool:
    """Return whether a folder is a copy whose original is gone, and so may have been newer."""
    _, stamp = _read_record(folder)
    return stamp not in {b"", _stamp_marker(folder)} and find_original(folder) is None


def find_original(folder: Path) -> Path | None:
    """Return the folder from which this one was copied, if it still has this community."""
    with suppress(OSError, ValueError):
        path, _ = _read_record(folder)
        origin = Path(os.fsdecode(path))
        genesis = (folder / LEDGER / GENESIS).read_bytes()
        if path and not origin.samefile(folder) and genesis in list_genesis_files(origin):
            return origin
    return None


def record_origin(folder: Path, *, is_latest: bool = False) -> None:
    """Record the folder's path, unless it is a copy of a folder that still exists.

    Args:
        is_latest: whether the folder is known to have the latest state. It then gets a new marker,
            which even a program that restores only the changed files will replace.
    """
    path, stamp = _read_record(folder)
    own = os.fsencode(folder.resolve())
    needs_marker = is_latest or not stamp
    if (path == own and not needs_marker) or find_original(folder):
        return
    if needs_marker:
        (folder / ORIGIN).unlink(missing_ok=True)  # A crash must not look like a restore.
        write_atomically(folder / _MARKER, secrets.token_hex().encode(), OWNER_ONLY)
        stamp = _stamp_marker(folder)
    write_atomically(folder / ORIGIN, own + b"\0" + stamp, OWNER_ONLY)


def find_newer_original(folder: Path) -> Path | None:
    """Return the original if it has since moved, or has later documents or SEPA batches."""
    if (original := find_original(folder)) is None:
        return None
    if list_genesis_files(original)[0] != list_genesis_files(folder)[0]:
        return original
    # A damaged original is a reason to continue in a copy, and proves nothing.
    with suppress(GridpactError), read_database(original) as theirs, read_database(folder) as ours:
        has_later_documents = any(
            select_last_serial(theirs, issuer) > select_last_serial(ours, issuer)
            for issuer in select_last_numbers(theirs)
        )
        if has_later_documents or len(select_all_batches(theirs)) > len(select_all_batches(ours)):
            return original
    return None
