"""The origin of a change, as the history records it."""

import getpass
from dataclasses import dataclass, field
from secrets import token_hex
from typing import TYPE_CHECKING

from gridpact.community import clock
from gridpact.community.database.requests import (
    Channel,
    LoggedRequest,
    finish_request,
    insert_request,
)
from gridpact.core.codec import sha256
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.office import Office


@dataclass(frozen=True, slots=True)
class Request:
    """The origin of an action."""

    channel: Channel
    author: str
    id: str = field(default_factory=token_hex)
    """A value that is the same if the request is sent again, and otherwise unique."""
    values: str = field(default="", repr=False)
    """The request's input in any form. With other values, a repeated id is a new request."""
    former_values: Sequence[str] = field(default=(), repr=False)
    """The forms that the same input can have in a stored request of an earlier release."""

    @property
    def hashed_id(self) -> str:
        """The id as it is stored. Ids of different authors never collide."""
        return sha256(repr((self.channel, self.author, self.id)).encode()).hex()

    @property
    def fingerprint(self) -> str:
        """A hash of the values. The id is not stored, so it keeps them from being guessed."""
        return self._hash(self.values)

    def has_fingerprint(self, fingerprint: str) -> bool:
        """Return whether a stored request with this id had the same input."""
        return fingerprint in map(self._hash, (self.values, *self.former_values))

    def _hash(self, values: str) -> str:
        return sha256(repr((self.id, values)).encode()).hex()


def get_system_user() -> str:
    """Return the name of the operating system's user, the author of commands and programs."""
    try:
        return getpass.getuser()
    except KeyError, OSError:  # A container's user may have no name.
        return "unknown"


def log_event(office: Office, name: str, title: Message, summary: Message) -> None:
    """Add a line to the history for a change that does not run as an action, such as a restore."""
    request = Request("command", get_system_user())
    row = LoggedRequest(
        number=0,
        id=request.hashed_id,
        fingerprint=request.fingerprint,
        time=clock.now(office),
        channel=request.channel,
        author=request.author,
        action=name,
        title=title,
        member="",
    )
    finish_request(office.folder, insert_request(office.folder, row), summary, [])
