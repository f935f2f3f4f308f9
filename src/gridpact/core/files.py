"""Files and folders that are there whole or not at all, and locks that end with their process."""

from __future__ import annotations

import os
import secrets
import shutil
import sys
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager, suppress
from glob import escape
from itertools import chain, count
from pathlib import Path
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, StoreError

if TYPE_CHECKING:
    from importlib.resources.abc import Traversable

OWNER_ONLY = 0o600
PARTIAL, OLD, LOCK = ".partial", ".old", ".lock"
"""Endings of hidden names beside a target: the new version while it is written, the earlier one
while it is replaced, and the file that the writing process keeps locked."""


def read_text(path: Path | Traversable) -> str:
    """Read a file in UTF-8.

    Raises:
        InputError: it cannot be opened, or is written otherwise.
    """
    try:
        return path.read_bytes().decode("utf-8-sig")
    except OSError as error:
        where, reason = str(path), f"cannot be read: {error.strerror or error}; check the path"
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        where = f"{path.name}:{line}"
        reason = f"byte 0x{error.object[error.start]:02x} is not UTF-8; save the file as UTF-8"
    except ValueError as error:  # a path with a NUL character
        where, reason = repr(str(path)), f"is not a path: {error}"
    raise InputError([Problem(where, reason)])


def make_folder(path: Path) -> None:
    """Make a folder where there is none.

    Raises:
        StoreError: the disk refused.
    """
    try:
        path.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        message = f"cannot be made: {error.strerror}; choose a folder with permission"
        raise StoreError(f"{path}: {message}") from error


def write_atomically(path: Path, data: bytes, mode: int = 0o666) -> None:
    """Write bytes beside their place, make them durable, then rename them there.

    Args:
        path: new, or replaced.
        data: all of it.
        mode: who may read it, before the process's mask.
    Raises:
        StoreError: the disk refused; what was at `path` before is still there.
    """
    if path.exists() and not path.is_file() and not path.is_dir():
        path.write_bytes(data)  # a device or a pipe, such as /dev/null, which has to stay one
        return
    aside = beside(path, PARTIAL)
    try:
        try:
            write_durably(aside, data, mode)
            aside.replace(path)
        except BaseException:
            aside.unlink(missing_ok=True)
            raise
        sync_folder(path.parent)
    except OSError as error:
        raise StoreError(
            f"{path}: cannot be written: {error.strerror}; choose a folder that exists, "
            "with room and permission"
        ) from error


@contextmanager
def written_aside(target: Path) -> Iterator[Path]:
    """Give a new folder beside `target`, which takes its place when the block ends well.

    What killed processes left beside the target is removed; what they were replacing comes back.

    Raises:
        StoreError: the disk refused; nothing was written.
    """
    with ExitStack() as ends:
        try:
            target.parent.mkdir(parents=True, exist_ok=True)
            _remove_leftovers(target)
            lock, descriptor = _new_lock(target)
            aside = lock.with_suffix(PARTIAL)
            ends.callback(lock.unlink, missing_ok=True)
            ends.callback(os.close, descriptor)
            ends.callback(shutil.rmtree, aside, ignore_errors=True)
            aside.mkdir()
        except OSError as error:
            raise StoreError(f"{target.parent}: {error.strerror}; nothing was written") from error
        try:
            yield aside
            _move_into_place(aside, target, lock.with_suffix(OLD))
        except StoreError as error:
            text = str(error).replace(str(aside), str(target))
            raise StoreError(f"{text}; nothing was written to {target}") from error


def beside(path: Path, end: str) -> Path:
    """Return a hidden name next to a path that no other process has.

    Process ids would not do: in a container each run has the same.
    """
    return path.with_name(f".{path.name}.{secrets.token_hex(4)}{end}")


def free_name(name: str, taken: Collection[str]) -> str:
    """Return the name of a file, with a number where others have it.

    >>> free_name("a.pdf", {"a.pdf", "a-2.pdf"})
    'a-3.pdf'
    """
    stem, _, end = name.rpartition(".")
    names = chain([name], (f"{stem}-{number}.{end}" for number in count(2)))
    return next(each for each in names if each not in taken)


def take_lock(descriptor: int) -> bool:
    """Lock an open file until it is closed or the process ends; False when another one has it."""
    if sys.platform == "win32":
        import msvcrt

        try:
            msvcrt.locking(descriptor, msvcrt.LK_NBLCK, 1)
        except OSError:
            return False
        return True
    import fcntl

    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def write_durably(path: Path, data: bytes, mode: int = 0o666) -> None:
    """Write a new file and wait until it is on the disk; OSError when the disk refuses.

    Args:
        path: where nothing is yet.
        data: all of it.
        mode: who may read it, before the process's mask.
    """
    with open(path, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


def sync_folder(folder: Path) -> None:
    """Make the names in a folder durable, where folders can be opened (not on Windows)."""
    if os.name == "nt":
        return
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _new_lock(target: Path) -> tuple[Path, int]:
    """Return name and descriptor of a file that says that somebody writes `target`."""
    while True:
        lock = beside(target, LOCK)
        descriptor = os.open(lock, os.O_RDWR | os.O_CREAT | os.O_EXCL, OWNER_ONLY)
        if take_lock(descriptor):
            return lock, descriptor
        os.close(descriptor)  # taken for a leftover before it was locked


def _move_into_place(aside: Path, target: Path, old: Path) -> None:
    """Rename a finished folder; an earlier one goes only when the new one is whole."""
    if not target.exists():
        aside.rename(target)
        return
    target.rename(old)
    aside.rename(target)
    shutil.rmtree(old)


def _remove_leftovers(target: Path) -> None:
    """Tidy up after processes that were killed while they wrote `target`."""
    for lock in target.parent.glob(f".{escape(target.name)}.????????{LOCK}"):
        with suppress(OSError):  # its writer ended just now and tidied up itself
            descriptor = os.open(lock, os.O_RDWR)
            try:
                if not take_lock(descriptor):
                    continue
                old = lock.with_suffix(OLD)
                if old.exists() and not target.exists():
                    old.rename(target)
                shutil.rmtree(old, ignore_errors=True)
                shutil.rmtree(lock.with_suffix(PARTIAL), ignore_errors=True)
            finally:
                os.close(descriptor)
            lock.unlink()
