"""The text of forms that were sent after their session had ended, kept in memory for an hour.

A draft is never executed. It only fills the form when its author opens the page again, in the same
browser and after signing in.
"""

import re
from threading import Lock
from typing import NamedTuple

KEPT_S = 3600
CHARACTERS_MAX = 100_000
SECRET_FIELD = re.compile(r"password|passphrase|^current$|^code$")
"""The names of the fields for passwords, passphrases, recovery codes and second factors."""


class Draft(NamedTuple):
    """A form as it was sent, without its secrets and files."""

    browser: str
    """The token of the known browser that sent it."""
    page: str
    """The path to which the sign-in returns; empty for the user's landing page."""
    action: str
    """The path to which the form was sent."""
    values: dict[str, list[str]]
    sent_s: int


class DraftStore:
    """The latest draft of each account, so that its size is bounded by the number of accounts."""

    def __init__(self) -> None:
        self._drafts: dict[int, Draft] = {}
        self._lock = Lock()

    def add(self, account_id: int, draft: Draft) -> None:
        """Keep a draft without its secret fields, unless it is too long."""
        values = {name: own for name, own in draft.values.items() if not SECRET_FIELD.search(name)}
        size = sum(len(name) + len(text) for name, own in values.items() for text in own)
        with self._lock:
            self._drafts.pop(account_id, None)
            if values and size <= CHARACTERS_MAX:
                self._drafts[account_id] = draft._replace(values=values)

    def take(self, account_id: int, browser: str, path: str, now_s: int) -> Draft | None:
        """Remove and return the draft that waits for a page."""
        with self._lock:
            self._drafts = {
                key: item for key, item in self._drafts.items() if now_s < item.sent_s + KEPT_S
            }
            draft = self._drafts.get(account_id)
            if draft is None or draft.browser != browser or draft.page not in ("", path):
                return None
            return self._drafts.pop(account_id)
