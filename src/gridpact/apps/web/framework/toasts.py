"""Confirmations that are shown once, on the page that follows a form."""

from secrets import token_urlsafe
from threading import Lock
from typing import NamedTuple

PENDING_MAX = 1000
"""Number of stored toasts; those of clients that never load the next page are dropped."""


class Toast(NamedTuple):
    """A translated confirmation."""

    text: str
    undo: str = ""
    """Path to which the Undo button posts; empty if the action cannot be undone."""


class ToastStore:
    """Pending toasts. A cookie carries only the key, so no client can choose a text or a path."""

    def __init__(self) -> None:
        self._pending: dict[str, Toast] = {}
        self._lock = Lock()

    def add(self, toast: Toast) -> str:
        """Store a toast and return its key."""
        key = token_urlsafe(12)
        with self._lock:
            self._pending[key] = toast
            if len(self._pending) > PENDING_MAX:
                del self._pending[next(iter(self._pending))]
        return key

    def pop(self, key: str) -> Toast | None:
        """Remove and return a toast."""
        with self._lock:
            return self._pending.pop(key, None)
