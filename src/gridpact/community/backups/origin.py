"""Recognition of a folder that was copied with other tools, while its original is still there.

A folder records its own path, so a copy has the path of its original. A folder that was moved or
renamed finds no community there, and takes the record over.
"""

import os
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
"""File with the folder's path. It is hidden, so that no backup has it."""


def list_genesis_files(folder: Path) -> list[bytes]:
    """Return the genesis of a folder's ledger, and then those of its frozen ones."""
    ledgers = [folder / LEDGER, *folder.glob(f"{PREDECESSORS}/*")]
    return [(ledger / GENESIS).read_bytes() for ledger in ledgers if (ledger / GENESIS).is_file()]


def find_original(folder: Path) -> Path | None:
    """Return the folder from which this one was copied, if it still has this community."""
    with suppress(OSError, ValueError):
        origin = Path(os.fsdecode((folder / ORIGIN).read_bytes()))
        genesis = (folder / LEDGER / GENESIS).read_bytes()
        if not origin.samefile(folder) and genesis in list_genesis_files(origin):
            return origin
    return None


def record_origin(folder: Path) -> None:
    """Record the folder's path, unless it is a copy of a folder that still exists."""
    path, own = folder / ORIGIN, os.fsencode(folder.resolve())
    if not (path.is_file() and path.read_bytes() == own) and find_original(folder) is None:
        write_atomically(path, own, OWNER_ONLY)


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
