"""Tell the files that gridpact has written into an output folder from those of its user.

Names cannot do this: `phone-invoice.pdf` and `index.html` may be anybody's.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

import msgspec

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import walk_files, write_atomically, written_aside

FILE_LIST = ".gridpact-files"
"""JSON array with the relative paths of the output files in its folder."""
_ORIGINS = {".pdf": rb"Typst ", ".html": rb'default-src|http-equiv="refresh"'}
"""Patterns in gridpact's files by type: the PDF writer's name, and a page's policy or redirect."""
HEAD_BYTES = 4096
"""Length of the part of a file that is searched for a signature."""


def read_file_list(path: Path) -> set[str] | None:
    """Return the names in a list of output files, or None if it is missing or damaged."""
    try:
        return msgspec.json.decode(path.read_bytes(), type=set[str])
    except (OSError, msgspec.DecodeError):
        return None


def write_file_list(path: Path, names: Iterable[str]) -> None:
    """Record the relative paths of a folder's output files."""
    write_atomically(path, msgspec.json.encode(sorted(names)) + b"\n")


@contextmanager
def replace_output(
    target: Path, is_obsolete: Callable[[Path], bool] = lambda _: False
) -> Iterator[Path]:
    """Yield a temporary folder whose files replace the earlier output in `target`.

    Args:
        target: absent, empty, or the folder of an earlier output. Its other files are kept.
        is_obsolete: tells from its relative path whether a file is surely an earlier output. It is
            used only if the folder has no list, as in those of releases before 0.3.2.
    """
    listed = read_file_list(target / FILE_LIST)
    written: set[str] = set()

    def is_replaced(path: Path) -> bool:
        if (name := path.as_posix()) == FILE_LIST:
            return True
        if listed is not None:
            return name in listed
        return is_obsolete(path) or (name in written and not _is_foreign(target / path))

    with written_aside(target, is_replaced) as aside:
        yield aside
        written.update(path.relative_to(aside).as_posix() for path in walk_files(aside))
        write_file_list(aside / FILE_LIST, written)


def _is_foreign(path: Path) -> bool:
    """Return whether a file's content shows that gridpact has not written it."""
    return path.suffix in _ORIGINS and not re.search(_ORIGINS[path.suffix], path.read_bytes())


def require_free(paths: Iterable[Path], signature: re.Pattern[bytes] | None = None) -> None:
    """Raise InputError if one of these output files exists, unless its start has the signature."""
    text = (
        "is no earlier output of this kind, and would be overwritten; move it, or name another "
        "folder"
    )
    if problems := [
        Problem(str(path), text)
        for path in paths
        if path.is_file() and (signature is None or not has_signature(path, signature))
    ]:
        raise InputError(problems)


def has_signature(path: Path, signature: re.Pattern[bytes]) -> bool:
    """Return whether a file can be read and has this pattern near its start."""
    try:
        with path.open("rb") as file:
            return signature.search(file.read(HEAD_BYTES)) is not None
    except OSError:
        return False
