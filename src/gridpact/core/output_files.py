"""Output files and folders. gridpact replaces only files that it wrote and that are unchanged.

A hidden list has the hash of every output. Nothing else is ever deleted, and a file that is in the
way is renamed within the folder, so that even a killed command loses none.
"""

import hashlib
import os
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

import msgspec

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import (
    OLD,
    beside,
    free_name,
    sync_folder,
    temporary_folder,
    walk_files,
    write_atomically,
)
from gridpact.core.log import get_logger
from gridpact.core.text.translation import Message

log = get_logger(__name__)

FILE_LIST = ".gridpact-files"
"""JSON object with an `Output` for each relative path."""
KEPT = "kept"
"""Subfolder for earlier outputs that may have been changed, where no program takes them for new."""


class Output(msgspec.Struct, frozen=True):
    """A file that a command has written, or a folder that is valid only as a whole."""

    command: str
    """Name of the writer, so that several commands can share a folder."""
    sha256: str = ""
    """Hash of the content, or empty if it is unknown."""


@contextmanager
def replace_output(
    target: Path,
    command: str,
    *,
    folders: Collection[str] = (),
    unlisted: Iterable[str] = (),
    is_served: bool = False,
) -> Iterator[Path]:
    """Yield a temporary folder whose files replace the command's earlier output in `target`.

    Args:
        target: the output folder, which is created if necessary.
        command: name of the writer.
        folders: glob patterns of the new folders that are valid only as a whole, such as a ledger.
        unlisted: paths that a release before 0.4 may have written. They are moved to `KEPT` if the
            list has nothing of this command.
        is_served: whether others fetch the files one by one at any time. Each file is then replaced
            in one step and is never absent, but old and new files mix for a moment.

    Raises:
        StoreError: the write failed.
    """
    place = target.resolve() if target.is_symlink() else target
    # The folder above an existing one may be read-only, or on another disk.
    with temporary_folder(place / "gridpact" if place.is_dir() else place, target) as aside:
        yield aside
        whole = {path for pattern in folders for path in aside.glob(pattern) if path.is_dir()}
        paths = [*whole, *(path for path in walk_files(aside) if whole.isdisjoint(path.parents))]
        # A summary that is written last also appears last, and so marks a complete output.
        paths.sort(key=lambda path: path.stat().st_mtime_ns)
        new = {
            path.relative_to(aside).as_posix(): Output(command, _hash_content(path))
            for path in paths
        }
        try:
            if place.exists():
                _exchange_outputs(aside, place, command, new, unlisted, is_served=is_served)
            else:
                _write_file_list(aside, new)
                aside.rename(place)
        except OSError as error:
            raise StoreError(f"{error.filename}: cannot be moved: {error.strerror}") from error


@contextmanager
def replace_file(path: Path) -> Iterator[None]:
    """Let a block write the file that a user has named, and keep a file of theirs with that name.

    Raises:
        StoreError: the file that is in the way cannot be renamed.
    """
    folder, moved = path.parent, None
    # A link, a device and the empty file of `mktemp` hold nothing that could be lost.
    has_content = path.is_file() and not path.is_symlink() and path.stat().st_size > 0
    earlier = read_file_list(folder).get(path.name, Output(""))
    if has_content and not is_unchanged(folder, path.name, earlier):
        try:
            moved = _move_to_free_name(path, path)
        except OSError as error:
            raise StoreError(f"{path}: cannot be moved: {error.strerror}") from error
    try:
        yield
    except BaseException:
        if moved:
            moved.replace(path)
        raise
    if moved and _hash_content(moved) == _hash_content(path):
        moved.unlink()
    elif moved:
        log.warning("renamed a file to keep it", file=str(path), to=moved.name)
    if path.is_file() and not path.is_symlink():
        with suppress(StoreError):  # In /tmp, another user may own the list.
            record_outputs(folder, "file", [path])


def write_output(path: Path, data: bytes | bytearray, mode: int = 0o666) -> None:
    """Write a file atomically, under the rule of `replace_file`."""
    with replace_file(path):
        write_atomically(path, data, mode)


def is_unused(folder: Path) -> bool:
    """Return whether a folder is absent, or has at most the list and temporary files."""
    if not folder.is_dir():
        return not folder.exists()
    return all(".gridpact" in path.name for path in folder.iterdir())


def require_output_folder(folder: Path, *markers: set[str]) -> None:
    """Raise InputError unless a folder is unused, or has or lists all names of one marker."""
    names = {*read_file_list(folder), *(path.name for path in folder.glob("*"))}
    if not is_unused(folder) and not any(marker <= names for marker in markers):
        text = Message("This folder contains other files, but no earlier output. Choose a new one.")
        raise InputError([Problem(str(folder), text)])


def read_file_list(folder: Path) -> dict[str, Output]:
    """Return a folder's outputs by their relative paths; a damaged list counts as empty."""
    try:
        content = (folder / FILE_LIST).read_bytes()
        listed = msgspec.json.decode(content, type=dict[str, Output] | list[str])
    except OSError, msgspec.DecodeError:
        return {}
    # Version 0.3.2 listed only the names.
    return dict.fromkeys(listed, Output("")) if isinstance(listed, list) else listed


def list_unhashed(folder: Path) -> list[str]:
    """Return the outputs that version 0.3.2 has listed."""
    return [name for name, output in read_file_list(folder).items() if not output.command]


def is_unchanged(folder: Path, name: str, output: Output) -> bool:
    """Return whether a file of the folder has the content of this output."""
    is_known = bool(output.sha256) and _is_inside(folder, name)
    return is_known and _hash_content(folder / name) == output.sha256


def record_outputs(folder: Path, command: str, paths: Iterable[Path]) -> None:
    """List the present content of these files or folders as a command's output."""
    outputs = {
        path.relative_to(folder).as_posix(): Output(command, _hash_content(path)) for path in paths
    }
    _write_file_list(folder, read_file_list(folder) | outputs)


def _exchange_outputs(
    aside: Path,
    target: Path,
    command: str,
    new: Mapping[str, Output],
    unlisted: Iterable[str],
    *,
    is_served: bool,
) -> None:
    """Remove the earlier output, and then move the new one in, so that the two never mix."""
    listed = read_file_list(target)
    if all(output.command != command for output in listed.values()):
        names = [*unlisted, *(name for name in new if name not in listed)]
        listed |= dict.fromkeys(names, Output(command))
        _write_file_list(target, listed)  # The folder stays recognisable if the command is killed.
    earlier = {name: old for name, old in listed.items() if old.command == command or name in new}
    # A file that equals its successor holds nothing of the user's either.
    obsolete = [
        name
        for name, old in reversed(earlier.items())
        if is_unchanged(target, name, old) or is_unchanged(target, name, new.get(name, Output("")))
    ]
    overwritten = set(obsolete).intersection(new) if is_served else set()
    for name in obsolete:
        if name not in overwritten:
            (target / name).rename(beside(aside / "output", OLD))  # It is deleted with `aside`.
    doubtful = [
        name
        for name, old in earlier.items()
        if name not in overwritten
        and _is_inside(target, name)
        and (not old.sha256 or (target / name).is_dir())
    ]
    for name in doubtful:
        _move_to_free_name(target / name, target / KEPT / name)
    if doubtful:
        log.warning("kept earlier files that may have been changed", folder=str(target / KEPT))
    for name in (*obsolete, *doubtful):
        with suppress(OSError):  # The folder has other files.
            for parent in Path(name).parents[:-1]:
                (target / parent).rmdir()
    others = {name: output for name, output in listed.items() if name not in earlier}
    _write_file_list(target, {**others, **new})
    for name in new:
        if name in overwritten:
            (aside / name).replace(target / name)
            continue
        _clear_path(target, Path(name))
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        (aside / name).rename(target / name)
    sync_folder(target)


def _clear_path(folder: Path, name: Path) -> None:
    """Add a number to the name of a user's file that is in the way of a new output."""
    for part in (*reversed(name.parents[:-1]), name):
        path = folder / part
        if path.is_symlink() or (path.exists() and (part == name or not path.is_dir())):
            moved = _move_to_free_name(path, path)
            log.warning("renamed a file to keep it", file=str(path), to=moved.name)


def _move_to_free_name(path: Path, wanted: Path) -> Path:
    wanted.parent.mkdir(parents=True, exist_ok=True)
    taken: set[str] = set()
    # Only the file system knows whether it ignores case.
    while os.path.lexists(free := wanted.with_name(free_name(wanted.name, taken))):
        taken.add(free.name)
    return path.rename(free)


def _is_inside(folder: Path, name: str) -> bool:
    """Return whether a listed path exists, and leads neither through a link nor out of a folder."""
    path = folder.resolve() / name
    return os.path.lexists(path) and path.resolve() == path and folder.resolve() in path.parents


def _hash_content(path: Path) -> str:
    """Return the SHA-256 of a file or of a folder's files, or nothing if it cannot be read."""
    if path.is_dir():
        # Merely reading an SQLite database can leave its index and an empty log behind.
        files = [
            (file.relative_to(path).as_posix(), _hash_content(file))
            for file in sorted(walk_files(path))
            if not file.name.endswith("-shm")
            and not (file.name.endswith("-wal") and not file.stat().st_size)
        ]
        return hashlib.sha256(repr(files).encode()).hexdigest()
    if path.is_file():  # Reading a pipe would block.
        with suppress(OSError), path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    return ""


def _write_file_list(folder: Path, outputs: Mapping[str, Output]) -> None:
    write_atomically(folder / FILE_LIST, msgspec.json.encode(outputs) + b"\n")
