"""Lists in JSON files of a community's folder: reports and exports beside its database."""

from typing import TYPE_CHECKING

import msgspec

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path


def read_list[Item](path: Path, kind: type[Item]) -> list[Item]:
    """Read a list from a JSON file; return an empty list if the file does not exist.

    Raises:
        InputError: the file is damaged, or cannot be read.
    """
    try:
        data = path.read_bytes()
    except FileNotFoundError:
        return []
    except OSError as error:  # also a name that is too long, of a period that somebody typed
        text = Message("cannot be read: {reason}", reason=str(error.strerror))
        raise InputError([Problem(str(path), text)]) from error
    try:
        return msgspec.json.decode(data, type=list[kind])  # type: ignore[valid-type]
    except msgspec.MsgspecError as error:
        text = Message("is damaged: {error}; restore it from a backup", error=str(error))
        raise InputError([Problem(str(path), text)]) from error


def write_list(path: Path, values: Sequence[object]) -> None:
    """Replace a list; only the owner of the file may read it."""
    make_folder(path.parent)
    # A period's bills with their proofs are large, so the text is built once, item by item.
    data = bytearray()
    for value in values:
        data += b"," if data else b"["
        data += msgspec.json.format(msgspec.json.encode([value]), indent=1)[1:-2]
    data += b"\n]\n" if data else b"[]\n"
    write_atomically(path, data, OWNER_ONLY)
