"""A new recovery code, sealed for the office's key until somebody has written it down.

So it outlasts a restart of the server. It opens only the key that is needed to read it.
"""

import base64
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.members.directory import seal_for_office

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.node.signer.keyfile import SigningKey

_FILE = ".unconfirmed-code.json"
"""Backups and copies leave hidden files out."""


class UnconfirmedCode(msgspec.Struct, frozen=True):
    """A sealed recovery code."""

    sealed: str
    account: int
    """The id of the only login that may see it."""
    page: str
    """The path of the page that shows it."""

    def open(self, key: SigningKey) -> str:
        """Return the code."""
        return key.open(base64.b64decode(self.sealed)).decode()


def keep_code(folder: Path, code: str, key: SigningKey, account: int, page: str) -> None:
    """Store a new code until `discard_code`."""
    sealed = seal_for_office(code.encode(), key.public)
    write_list(folder / _FILE, [UnconfirmedCode(sealed, account, page)])


def find_code(folder: Path) -> UnconfirmedCode | None:
    """Return the code that nobody has confirmed, if there is one."""
    return next(iter(read_list(folder / _FILE, UnconfirmedCode)), None)


def discard_code(folder: Path) -> None:
    """Delete the stored code, because it is written down or replaced."""
    (folder / _FILE).unlink(missing_ok=True)
