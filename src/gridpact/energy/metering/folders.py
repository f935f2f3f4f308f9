"""The meter files in a folder."""

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.metering.adapters import green_button
from gridpact.energy.metering.adapters.dispatch import read_head
from gridpact.energy.metering.messages.files import is_message_file

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

ENDINGS = {".csv", ".txt", ".tsv", ".xlsx", ".xls", ".ods", ".parquet", ".xml"}
"""Suffixes of the files that are read from a folder. A grid operator's message may have any."""


def files_in(folder: Path) -> list[Path]:
    """List a folder's meter files by name, skipping hidden files and editors' lock files."""
    return [file for file in _list_candidates(folder) if not _is_other_xml(file)]


def describe_skipped(paths: Sequence[Path]) -> list[Message]:
    """Name the XML files that are skipped in the folders among `paths`."""
    return [
        Message("{file} is skipped, because it is not a known kind of meter file", file=file.name)
        for folder in paths
        if folder.is_dir()
        for file in filter(_is_other_xml, _list_candidates(folder))
    ]


def _is_other_xml(file: Path) -> bool:
    if file.suffix.lower() != ".xml" or is_message_file(file):
        return False
    try:
        return not green_button.SIGNATURE.match(read_head(file))
    except OSError:  # The reader reports why the file cannot be opened.
        return False


def _list_candidates(folder: Path) -> list[Path]:
    return sorted(
        file
        for file in folder.iterdir()
        if not file.name.startswith((".", "~"))
        and (file.suffix.lower() in ENDINGS or (file.is_file() and is_message_file(file)))
    )


def expand_folders(paths: Sequence[Path], besides: Path | None = None) -> list[Path]:
    """Replace each folder in `paths` by its meter files.

    Args:
        besides: a file to exclude because it is not a meter file, such as the member table.

    Raises:
        InputError: a folder has no meter files.
    """
    expanded: list[Path] = []
    for path in paths:
        if not path.is_dir():
            expanded.append(path)
            continue
        files = [file for file in files_in(path) if not (besides and file.samefile(besides))]
        files = files or sorted(path.glob("*.json"))  # The reader says how to convert them.
        if not files:
            message = f"has no meter files; allowed: {', '.join(sorted(ENDINGS))}"
            raise InputError([Problem(str(path), f"{message}; check the path, or name the files")])
        expanded += files
    return expanded
