"""What to say of files and messages in a version that this gridpact does not read.

Every check of a version says it with these functions, so that each names what was found, what is
read, and what to install.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from gridpact.core.version import __version__

LAST_READERS = {("genesis version", 1): "0.1.0", ("store version", 1): "0.1.0"}
"""Last gridpact that reads a released format which this one does not read any more."""
_VERSION = re.compile(r"[0-9][0-9A-Za-z.+!_-]{0,39}")


def version_problem(what: str, found: object, reads: Sequence[int], writer: str = "") -> str:
    """Return why a format cannot be read, with the remedy; empty when its version is no obstacle.

    Args:
        what: the format, as in "genesis version".
        found: its version; anything but a number is left to the decoder, which names the damage.
        reads: the versions that this gridpact reads, in order.
        writer: the gridpact that wrote it, where that is known.
    """
    if not isinstance(found, int) or found in reads:
        return ""
    known = f"{reads[0]} to {reads[-1]}" if len(reads) > 1 else f"{reads[0]}"
    if found > reads[-1]:
        return (
            f"{what} {found} is of a newer gridpact, this one reads {known}; "
            f"{newer_gridpact(writer)}"
        )
    last = LAST_READERS.get((what, found))
    if last is None:
        return f"{what} {found} is of no released gridpact, this one reads {known}"
    return (
        f"{what} {found} is of an older gridpact, this one reads {known}; "
        f"install gridpact {last}, the last that reads it"
    )


def newer_gridpact(writer: str = "") -> str:
    """Return what to install for something that is too new, given who wrote it if that is known."""
    return f"install gridpact {writer} or newer" if is_newer(writer) else "install a newer gridpact"


def protocol_problem(found: int, ours: int) -> str:
    """Return what to say of a peer that speaks another version of a protocol."""
    return f"speaks version {found}, this gridpact {ours}; install the same gridpact on both sides"


def is_version(text: object) -> bool:
    """Whether this can be a version of gridpact: a ledger may name anything as its writer."""
    return isinstance(text, str) and _VERSION.fullmatch(text) is not None


def is_newer(version: str) -> bool:
    """Whether a version of gridpact is later than this one."""
    return is_version(version) and _numbers(version) > _numbers(__version__)


def _numbers(version: str) -> list[int]:
    return [int(digits) for digits in re.findall(r"[0-9]+", version)]
