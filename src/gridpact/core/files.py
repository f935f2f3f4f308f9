"""Bounded reads, atomic writes, and file locks that are released when a process ends."""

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
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from importlib.resources.abc import Traversable

OWNER_ONLY = 0o600
PARTIAL, OLD, LOCK = ".partial", ".old", ".lock"
"""Suffixes of hidden names beside a target: the new version while it is written, the old version
while it is replaced, and the lock file of the writing process."""

TEXT_BYTES_MAX = 2**24
"""Size of a file of settings, keys or requests. A scenario with 10,000 members takes about 1 MB."""
PROOF_BYTES_MAX = 2**26
"""Size of a proof or a genesis file that somebody hands in."""
DATA_BYTES_MAX = 250_000_000
"""Size of a data file that is parsed at once. A solved flow takes about 200 bytes per element."""
STREAM_BYTES_MAX = 2**26
"""Size of a pipe's content or of a line, which must be read before it is known to be too long."""


def read_bytes(path: Path | Traversable, bytes_max: int = TEXT_BYTES_MAX) -> bytes:
    """Read a user's file, which may be a pipe.

    Raises:
        InputError: the file has more than `bytes_max` bytes.
        OSError: it cannot be read.
    """
    size = path.stat().st_size if isinstance(path, Path) else 0  # 0 for a pipe or a device
    limit = min(bytes_max, max(size, STREAM_BYTES_MAX))
    with path.open("rb") as file:
        # `read` allocates as much as it is asked for, so only a stream gets the limit.
        if size <= limit and len(data := file.read(-1 if size else limit + 1)) <= limit:
            return data
    raise too_large(str(path), limit)


def read_lines(path: Path) -> Iterator[bytes]:
    """Yield the lines of a user's file of any length.

    Raises:
        InputError: a line has more than `STREAM_BYTES_MAX` bytes.
        OSError: the file cannot be read.
    """
    with path.open("rb") as file:
        for number, line in enumerate(iter(lambda: file.readline(STREAM_BYTES_MAX + 1), b""), 1):
            if len(line) > STREAM_BYTES_MAX:
                raise too_large(f"{path}:{number}", STREAM_BYTES_MAX)
            yield line


def too_large(where: str, bytes_max: int) -> InputError:
    """Return the error for an input that exceeds its size limit."""
    message = Message(
        "is larger than the limit of {limit} bytes; check that it is the right file",
        limit=bytes_max,
    )
    return InputError([Problem(where, message)])


def read_text(path: Path | Traversable, bytes_max: int | None = TEXT_BYTES_MAX) -> str:
    """Read a UTF-8 text file. `bytes_max` is None for a file that gridpact itself has stored.

    Raises:
        InputError: the file cannot be opened, is too large or is not UTF-8.
    """
    try:
        data = path.read_bytes() if bytes_max is None else read_bytes(path, bytes_max)
        return data.decode("utf-8-sig")
    except OSError as error:
        where = str(path)
        reason: str | Message = Message(
            "cannot be read: {reason}; {remedy}",
            reason=str(error.strerror or error),
            remedy=Message("check the path"),
        )
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        where = f"{path.name}:{line}"
        reason = f"byte 0x{error.object[error.start]:02x} is not UTF-8; save the file as UTF-8"
    except ValueError as error:  # a path with a NUL character
        where, reason = repr(str(path)), f"is not a path: {error}"
    raise InputError([Problem(where, reason)])


def walk_files(folder: Path) -> Iterator[Path]:
    """Yield the regular files under a folder that a running program may be changing."""
    for parent, _, names in folder.walk():
        yield from filter(Path.is_file, (parent / name for name in names))


def make_folder(path: Path) -> None:
    """Create a folder and its parents unless they exist.

    Raises:
        StoreError: the folder cannot be created.
    """
    try:
        path.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        message = f"cannot be created: {error.strerror}; choose a writable location"
        raise StoreError(f"{path}: {message}") from error


def write_atomically(path: Path, data: bytes | bytearray, mode: int = 0o666) -> None:
    """Write a temporary file, sync it to disk, and rename it to `path`.

    Args:
        path: file to create or replace.
        data: complete content.
        mode: permission bits, before the umask is applied.

    Raises:
        StoreError: the write failed; the previous content of `path` is intact.
    """
    if path.exists() and not path.is_file() and not path.is_dir():
        path.write_bytes(data)  # a device or pipe, such as /dev/null, must not be replaced
        return
    temporary = beside(path, PARTIAL)
    try:
        try:
            write_durably(temporary, data, mode)
            temporary.replace(path)
        except BaseException:
            temporary.unlink(missing_ok=True)
            raise
        sync_folder(path.parent)
    except OSError as error:
        message = Message(
            "{path}: cannot be written: {reason}; choose an existing, writable folder with free "
            "space",
            path=str(path),
            reason=str(error.strerror),
        )
        raise StoreError(message) from error


@contextmanager
def written_aside(target: Path) -> Iterator[Path]:
    """Yield a temporary folder that replaces all of `target` if the block succeeds.

    Raises:
        InputError: `target` is given as `.` or `..`.
        StoreError: the write failed, and `target` is unchanged.
    """
    if target.name in {"", ".."}:  # The user's shell would be left in a deleted folder.
        text = (
            "contains the working directory; run the command from outside it, or name a new folder"
        )
        raise InputError([Problem(str(target), text)])
    if target.is_symlink():
        target = target.resolve()
    with temporary_folder(target, target) as temporary:
        yield temporary
        _move_into_place(temporary, target, temporary.with_suffix(OLD))


@contextmanager
def temporary_folder(place: Path, target: Path) -> Iterator[Path]:
    """Yield a hidden folder beside `place` for files that are meant for `target`, and delete it.

    Leftovers of killed processes are removed first, and a folder that they were replacing is
    restored.

    Raises:
        StoreError: the write failed.
    """
    with ExitStack() as cleanup:
        try:
            place.parent.mkdir(parents=True, exist_ok=True)
            _remove_leftovers(place)
            lock, descriptor = _create_lock(place)
            temporary = lock.with_suffix(PARTIAL)
            cleanup.callback(lock.unlink, missing_ok=True)
            cleanup.callback(os.close, descriptor)
            cleanup.callback(shutil.rmtree, temporary, ignore_errors=True)
            temporary.mkdir()
        except OSError as error:
            raise StoreError(f"{place.parent}: {error.strerror}; nothing was written") from error
        try:
            yield temporary
        except StoreError as error:
            text = str(error).replace(str(temporary), str(target))
            raise StoreError(f"{text}; nothing was written to {target}") from error


def beside(path: Path, end: str) -> Path:
    """Return a unique hidden path in the same folder as `path`.

    The name is random because process ids repeat between container runs.
    """
    return path.with_name(f".{path.name}.{secrets.token_hex(4)}{end}")


def free_name(name: str, taken: Collection[str]) -> str:
    """Return `name`, with a number appended to its stem if it is already taken.

    >>> free_name("a.pdf", {"a.pdf", "a-2.pdf"})
    'a-3.pdf'
    """
    stem, suffix = os.path.splitext(name)  # noqa: PTH122 (keeps the folders of a path)
    names = chain([name], (f"{stem}-{number}{suffix}" for number in count(2)))
    return next(candidate for candidate in names if candidate not in taken)


def take_lock(descriptor: int) -> bool:
    """Lock an open file until it is closed or the process ends; return False if it is locked."""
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


def write_durably(path: Path, data: bytes | bytearray, mode: int = 0o666) -> None:
    """Write a new file and sync it to disk; raise OSError on failure.

    Args:
        path: file to create, which must not exist.
        data: complete content.
        mode: permission bits, before the umask is applied.
    """
    with open(path, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


def copy_durably(source: Path, path: Path, mode: int) -> None:
    """Copy a file in pieces to a new one, and sync that to disk; raise OSError on failure."""
    with (
        source.open("rb") as original,
        open(path, "xb", opener=lambda name, flags: os.open(name, flags, mode)) as file,
    ):
        shutil.copyfileobj(original, file)
        file.flush()
        os.fsync(file.fileno())


def sync_folder(folder: Path) -> None:
    """Sync a folder's entries to disk, except on Windows, where folders cannot be opened."""
    if os.name == "nt":
        return
    descriptor = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _create_lock(target: Path) -> tuple[Path, int]:
    """Create and lock a file that marks `target` as being written; return path and descriptor."""
    while True:
        lock = beside(target, LOCK)
        descriptor = os.open(lock, os.O_RDWR | os.O_CREAT | os.O_EXCL, OWNER_ONLY)
        if take_lock(descriptor):
            return lock, descriptor
        os.close(descriptor)  # another process mistook it for a leftover and locked it first


def _move_into_place(aside: Path, target: Path, old: Path) -> None:
    """Rename a finished folder to `target`, and only then delete the previous version."""
    if not target.exists():
        aside.rename(target)
        return
    target.rename(old)
    aside.rename(target)
    shutil.rmtree(old)


def _remove_leftovers(target: Path) -> None:
    """Clean up after processes that were killed while writing `target`."""
    for lock in target.parent.glob(f".{escape(target.name)}.????????{LOCK}"):
        with suppress(OSError):  # the writer may have just finished and cleaned up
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
