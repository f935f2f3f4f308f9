"""The files beside a folder that record the result of its last update."""

from contextlib import suppress
from pathlib import Path

from gridpact.core.errors import StoreError
from gridpact.core.files import sync_folder, write_atomically
from gridpact.core.version import __version__

FAILED = ".update-failed"
"""Suffix of the file with the reason of a failure. The units do not start while it exists."""
VERSION = ".version"
"""Suffix of the file that names the version whose check the folder has passed last."""


def mark_started(folder: Path) -> None:
    """Keep the services from starting. The file is empty, so that it fits on a full disk."""
    Path(f"{folder}{FAILED}").write_bytes(b"")
    sync_folder(folder.parent)


def mark_failed(folder: Path, reason: str) -> None:
    """Record the reason of a failure, if the disk has space for it."""
    with suppress(StoreError):
        write_atomically(Path(f"{folder}{FAILED}"), reason.encode(errors="replace"))


def mark_passed(folder: Path) -> None:
    """Let the services start again."""
    write_atomically(Path(f"{folder}{VERSION}"), __version__.encode())
    Path(f"{folder}{FAILED}").unlink()
    sync_folder(folder.parent)


def read_failure(folder: Path) -> str:
    """Return why the last update has failed, or an empty text if it has not."""
    try:
        reason = Path(f"{folder}{FAILED}").read_text("utf-8", "replace")
    except FileNotFoundError:
        return ""
    return reason or "The update did not finish, because it was interrupted or the disk was full."


def read_passed_version(folder: Path) -> str:
    """Return the version whose check the folder has passed last, or an empty text."""
    path = Path(f"{folder}{VERSION}")
    return path.read_text("utf-8", "replace") if path.exists() else ""
