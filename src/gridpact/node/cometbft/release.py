"""The release of a CometBFT executable, and whether it has the security fixes that we know of."""

import mmap
import re
from pathlib import Path

VERSION = "v0.40.1"
"""The release that `make cometbft` builds and the tests use."""
ADVISORY = "GHSA-xhmq-g59g-c4cv"
_FIXED = (((0, 38, 27), (0, 39, 0)), ((0, 40, 1), (1, 0, 0)))
"""Half-open ranges of the releases with the fix; 0.39.4 and 0.40.0 lack it."""
_MODULE = re.compile(rb"\nmod\tgithub\.com/cometbft/cometbft\tv(\d{1,4})\.(\d{1,4})\.(\d{1,4})\t")


def read_release(program: Path) -> tuple[int, ...] | None:
    """Return the release in an executable's Go build information, or None if it names none.

    `cometbft version` cannot tell: v0.40.1 prints 0.39.0, and v0.38.27 prints 0.38.26.
    """
    try:
        with (
            program.open("rb") as file,
            mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content,
        ):
            match = _MODULE.search(content)
            return None if match is None else tuple(map(int, match.groups()))
    except OSError, ValueError:  # an empty file cannot be mapped
        return None


def describe_vulnerability(program: Path) -> str:
    """Return a warning with its remedy unless the executable is known to be fixed, otherwise ""."""
    release = read_release(program)
    if release is not None and any(first <= release < end for first, end in _FIXED):
        return ""
    if release is None:
        subject = f"{program} is not a released build of CometBFT, and may lack"
    else:
        subject = f"{program} is CometBFT v{'.'.join(map(str, release))}, which lacks"
    return (
        f"{subject} the fix for {ADVISORY}, by which one validator can halt the chain; "
        f"all validators should upgrade to {VERSION}, as `gridpact manual cometbft` describes"
    )
