"""The address of a target, and the operations that every kind of target has."""

from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol
from urllib.parse import unquote, urlsplit

from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.text.translation import Message

TIMEOUT_S = 30.0
"""Time for which a server may be silent."""
SHORT_PAUSES_S = (0.0, 0.02, 0.05, 0.1, 0.2, 0.5)
"""Pauses before a request is repeated. They are short, since a page or a lock may wait for it."""
LONG_PAUSES_S = (2.0, 4.0, 8.0, 16.0, 32.0)
"""Further pauses of `copy` and of a restore, during which no lock is held."""


class TargetError(StoreError):
    """A target is away, full or does not accept the login."""


class LoginError(TargetError):
    """A server rejects the login."""


class FullError(TargetError):
    """A target has no free space."""


class BusyError(TargetError):
    """A server has failed a request in a way that may pass."""

    def __init__(self, reason: Message, retry_after_s: int = 0) -> None:
        super().__init__(reason)
        self.retry_after_s = retry_after_s


@dataclass(frozen=True, slots=True)
class Target:
    """A place for the copy."""

    address: str
    """An absolute path, or the URL of a WebDAV folder without its login."""
    user: str = ""
    password: str = field(default="", repr=False)

    @property
    def is_server(self) -> bool:
        """Whether the target is a WebDAV server."""
        return self.address.startswith(("http://", "https://"))


class Storage(Protocol):
    """The files of a target, by their relative paths. Every method may raise TargetError."""

    def list_names(self, folder: str) -> list[str] | None:
        """Return the names in a folder, or None if there is no such folder."""

    def make_folder(self, folder: str) -> None:
        """Create a folder in an existing one, unless it exists."""

    def read(self, path: str) -> bytes | None:
        """Return the content of a file, or None if there is no such file."""

    def write(self, path: str, data: bytes) -> None:
        """Create a file. An interruption may leave only its beginning."""

    def sync(self, folder: str) -> None:
        """Make the names of a folder's new files durable."""

    def delete(self, path: str) -> None:
        """Delete a file, if it exists."""

    def close(self) -> None:
        """Close the connections."""


def parse_target(address: str, user: str = "", password: str = "") -> Target:
    """Read a path or a URL, which may contain the login; raise InputError if it is neither."""
    address = address.strip()
    if "://" not in address and address.isprintable() and Path(address).is_absolute():
        return Target(str(Path(address)))
    with suppress(ValueError):
        url = urlsplit(address)
        has_host = url.scheme in {"http", "https"} and url.hostname and url.port != 0
        if has_host and address.isprintable() and not (url.query or url.fragment):
            return Target(
                f"{url.scheme}://{url.netloc.rpartition('@')[2]}{url.path.rstrip('/')}",
                user or unquote(url.username or ""),
                password or unquote(url.password or ""),
            )
    text = Message(
        "Enter the whole path of a folder, such as /media/usb, or a WebDAV address, such as "
        "https://cloud.example.org/remote.php/dav/files/anna."
    )
    raise InputError([Problem("target", text, "target_invalid")])
