"""Private temporary folders for files that are large, or are needed for long.

Debian 13 keeps /tmp in memory, and deletes what was not used for 10 days there, or for 30 days in
/var/tmp. A scratch folder is on disk, and its process holds a lock on it. systemd-tmpfiles skips a
locked folder with all its content, and a folder without a lock is the leftover of a killed process.
"""

import os
import platform
import shutil
import tempfile
import zlib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from gridpact.core.files import take_lock

MEMORY_FOLDER = Path("/tmp")  # noqa: S108 - only compared
DISK_FOLDER = Path("/var/tmp")  # noqa: S108 - only for `tempfile`
_PREFIX = "gridpact-"
# Machines can share a temporary folder, as on a cluster, without seeing each other's locks.
_SUFFIX = f".{zlib.crc32(os.fsencode(platform.node())):08x}"

_locks: dict[Path, int] = {}
"""Descriptors of this process's scratch folders."""


def choose_temporary_folder() -> Path:
    """Return the temporary folder that the user has named, or else the system's folder on disk."""
    default = Path(tempfile.gettempdir())
    is_named = any(map(os.environ.get, ("TMPDIR", "TEMP", "TMP")))
    if default == MEMORY_FOLDER and not is_named and os.access(DISK_FOLDER, os.W_OK | os.X_OK):
        return DISK_FOLDER
    return default


@contextmanager
def scratch_folder(label: str = "", parent: Path | None = None) -> Iterator[Path]:
    """Yield a folder of `make_scratch_folder`, and delete it afterwards."""
    folder = make_scratch_folder(label, parent)
    try:
        yield folder
    finally:
        remove_scratch_folder(folder)


def make_scratch_folder(label: str = "", parent: Path | None = None) -> Path:
    """Create a folder that only this user can read, for use until `remove_scratch_folder`.

    Args:
        label: becomes part of its name.
        parent: replaces the temporary folder.
    """
    parent = parent or choose_temporary_folder()
    remove_abandoned_folders(parent)
    while True:
        folder = Path(tempfile.mkdtemp(_SUFFIX, _PREFIX + label, parent))
        try:
            _locks[folder] = _lock_folder(folder)
        except BlockingIOError, FileNotFoundError:
            continue  # Another process mistook it for a leftover.
        except OSError:
            pass  # Where folders cannot be locked, as on Windows, none counts as abandoned.
        return folder


def remove_scratch_folder(folder: Path) -> None:
    """Delete a folder, or what is left of it, and release its lock."""
    shutil.rmtree(folder, ignore_errors=True)
    if (descriptor := _locks.pop(folder, None)) is not None:
        os.close(descriptor)


def remove_abandoned_folders(parent: Path) -> None:
    """Delete the scratch folders that killed processes of this user have left in a folder."""
    for folder in parent.glob(f"{_PREFIX}*{_SUFFIX}"):
        with suppress(OSError):  # It is in use, or another user's.
            descriptor = _lock_folder(folder)
            try:
                if hasattr(os, "getuid") and folder.lstat().st_uid == os.getuid():
                    shutil.rmtree(folder)
            finally:
                os.close(descriptor)


def _lock_folder(folder: Path) -> int:
    """Return the descriptor that holds a folder's lock; raise BlockingIOError if it is taken."""
    # Opening a pipe of this name would block.
    descriptor = os.open(folder, os.O_RDONLY | getattr(os, "O_DIRECTORY", 0))
    try:
        if not take_lock(descriptor):
            raise BlockingIOError
        folder.stat()  # The lock's last holder may have deleted the folder.
    except OSError:
        os.close(descriptor)
        raise
    return descriptor
