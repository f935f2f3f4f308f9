"""Error messages for unsupported versions of file formats and protocols.

All version checks use these functions, so that every message gives the version found, the versions
supported and the release to install.
"""

import re
from collections.abc import Sequence

from gridpact.core.version import __version__

_VERSION = re.compile(r"[0-9][0-9A-Za-z.+!_-]{0,39}")
_PARTS = re.compile(r"(\d+(?:\.\d+)*)(?:(a|b|rc)(\d+))?(?:\.post(\d+))?(?:\.dev(\d+))?")
"""Release, pre-release, post-release and development number of a normalized PEP 440 version."""


def version_problem(what: str, found: object, reads: Sequence[int], writer: str = "") -> str:
    """Return an error message with a remedy if a format version is unsupported, else "".

    Args:
        what: name of the format, such as "genesis version".
        found: version found. A non-integer is left to the decoder, which reports the corruption.
        reads: supported versions, ascending.
        writer: gridpact version that wrote the data, if known.
    """
    if not isinstance(found, int) or found in reads:
        return ""
    known = f"{reads[0]} to {reads[-1]}" if len(reads) > 1 else f"{reads[0]}"
    if found > reads[-1]:
        return (
            f"{what} {found} is of a newer gridpact, this one reads {known}; "
            f"{newer_gridpact(writer)}"
        )
    # Every format that a release wrote is still read.
    return f"{what} {found} is of no released gridpact, this one reads {known}"


def newer_gridpact(writer: str = "") -> str:
    """Return the upgrade advice for data that is too new, naming the writer's version if known."""
    return f"install gridpact {writer} or newer" if is_newer(writer) else "install a newer gridpact"


def protocol_problem(found: int, ours: int) -> str:
    """Return the error message for a peer with a different protocol version."""
    return f"speaks version {found}, this gridpact {ours}; install the same gridpact on both sides"


def is_version(text: object) -> bool:
    """Return whether `text` is a well-formed version; a ledger's writer field is untrusted."""
    return isinstance(text, str) and _VERSION.fullmatch(text) is not None


def is_newer(version: str) -> bool:
    """Whether a version of gridpact is later than this one."""
    return is_version(version) and _sort_key(version) > _sort_key(__version__)


def _sort_key(version: str) -> tuple[list[int], str, int, int, bool, int]:
    """Order versions as PEP 440 does: 0.3.0.dev0 < 0.3.0rc1 < 0.3 = 0.3.0 < 0.3.0.post1."""
    release, stage, number, post, dev = _PARTS.findall(version)[0]
    numbers = [int(digits) for digits in release.split(".")]
    while numbers and not numbers[-1]:
        numbers.pop()
    if not stage:  # "" sorts before "a", "b" and "rc", and "z" after them
        stage = "" if dev and not post else "z"
    return numbers, stage, int(number or 0), int(post or -1), not dev, int(dev or 0)
