"""Permission check of a validator's private key files."""

import shlex
import stat
from pathlib import Path

from gridpact.core.errors import InputError, Problem

KEYS = ("link.key", "link_key.pem", "signer/key-*.json")
"""Glob patterns of the TLS keys of both engine types, and of the signer's keys."""
_OTHERS = stat.S_IRWXG | stat.S_IRWXO


def check_private_files(home: Path) -> None:
    """Reject a folder whose keys other users can read, as often happens after copying.

    The mesh and the signer each check their own key at startup; this reports all keys at once.

    Raises:
        InputError: the message gives the command that fixes all permissions.
    """
    keys = [path for pattern in KEYS for path in sorted(home.glob(pattern))]
    open_to_others = [str(path) for path in keys if path.stat().st_mode & _OTHERS]
    if open_to_others:
        text = f"others can read its private keys; chmod 600 {shlex.join(open_to_others)}"
        raise InputError([Problem(str(home), text)])
