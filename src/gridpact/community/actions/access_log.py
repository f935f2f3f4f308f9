"""History entries for changes of who can open the office, which the web app makes itself.

These changes are not actions: they need neither the key nor the folder's lock, so that they also
work on a locked server.
"""

from contextlib import contextmanager
from typing import TYPE_CHECKING

from gridpact.community.database.requests import (
    LoggedRequest,
    delete_request,
    finish_request,
    insert_request,
)
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import datetime
    from pathlib import Path

    from gridpact.community.actions.requests import Request


@contextmanager
def log_access_change(
    folder: Path, request: Request, now: datetime, summary: Message
) -> Iterator[None]:
    """Record the change that the block makes, unless it raises InputError."""
    title = Message("Access to the office")
    # The row is written first, so that no change is ever made without it.
    number = insert_request(
        folder,
        LoggedRequest(
            number=0,
            id=request.hashed_id,
            fingerprint=request.fingerprint,
            time=now,
            channel=request.channel,
            author=request.author,
            action="change_access",
            title=title,
            member="",
        ),
    )
    try:
        yield
    except InputError:
        delete_request(folder, number)
        raise
    finish_request(folder, number, summary, [])
