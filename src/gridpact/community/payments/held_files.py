"""The name of a SEPA file that must not go to the bank yet, because it is not copied yet.

The records and all messages use a file's final name. Only the disk has the suffix.
"""

from pathlib import Path

HELD = ".held"
"""Suffix after `.xml`, so that nobody takes the file for one that is ready for upload."""


def locate_file(path: Path) -> Path:
    """Return the place on disk of the file with this final name."""
    held = path.with_name(path.name + HELD)
    return held if held.exists() else path


def list_bank_files(directory: Path) -> list[Path]:
    """Return the final names of the SEPA files in a directory, whether or not they are held."""
    held = [path.with_suffix("") for path in directory.glob(f"[!.]*.xml{HELD}")]
    return sorted({*held, *directory.glob("[!.]*.xml")})
