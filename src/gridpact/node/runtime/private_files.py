"""Private keys of a validator, which only their owner may read."""

from __future__ import annotations

import shlex
import stat
from pathlib import Path

from gridpact.core.errors import InputError, Problem

KEYS = ("link.key", "link_key.pem", "signer/key-*.json")
"""Of the links, whichever the engine, and of the signer."""
_OTHERS = stat.S_IRWXG | stat.S_IRWXO


def check_private_files(home: Path) -> None:
    """Refuse a folder whose keys others can read, as those of a copied one often are.

    Links and signer check their own keys, each when it starts; here all are named together.

    Raises:
        InputError: names the command that puts all of them right.
    """
    keys = [path for pattern in KEYS for path in sorted(home.glob(pattern))]
    open_to_others = [str(path) for path in keys if path.stat().st_mode & _OTHERS]
    if open_to_others:
        text = f"others can read its private keys; chmod 600 {shlex.join(open_to_others)}"
        raise InputError([Problem(str(home), text)])
