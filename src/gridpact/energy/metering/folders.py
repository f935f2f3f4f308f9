"""The meter files in a folder."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

ENDINGS = {".csv", ".txt", ".tsv", ".xlsx", ".xls", ".ods", ".parquet", ".xml"}
"""Suffixes of the files that are read from a folder."""


def files_in(folder: Path) -> list[Path]:
    """List a folder's meter files by name, skipping hidden files and editors' lock files."""
    return sorted(
        file
        for file in folder.iterdir()
        if file.suffix.lower() in ENDINGS and not file.name.startswith((".", "~"))
    )


def listed(paths: Sequence[Path], besides: Path | None = None) -> list[Path]:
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
        if not files:
            message = f"has no meter files; allowed: {', '.join(sorted(ENDINGS))}; check the path"
            raise InputError([Problem(str(path), message)])
        expanded += files
    return expanded
