"""The marker file of a demo's folder, in which anonymous guests act as the office."""

from pathlib import Path

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

DEMO = "demo"
"""Name of a file in the folder, which holds the key of the demo's paper, if it has one."""


def is_demo(folder: Path) -> bool:
    """Return whether a community's folder is that of a demo."""
    return (folder / DEMO).exists()


def require_real(folder: Path) -> None:
    """Raise InputError in a demo. Call it before using a host or a path that the office chose."""
    if is_demo(folder):
        raise InputError([Problem("", Message("The demo sends no e-mail and makes no backups."))])
