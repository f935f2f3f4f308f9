"""Random bytes that a passkey signs: each is good for one answer, within minutes."""

from __future__ import annotations

import secrets
from collections import OrderedDict

CHALLENGE_BYTES = 32
VALID_S = 300
WAITING_MAX = 10_000


class Challenges:
    """Challenges without an answer yet; the oldest are forgotten first."""

    def __init__(self) -> None:
        self._waiting: OrderedDict[bytes, tuple[int, int]] = OrderedDict()
        """Challenge -> account, last second."""

    def new(self, account: int, now_s: int) -> bytes:
        """Return a challenge for an account, or for 0 while it is unknown who signs in."""
        challenge = secrets.token_bytes(CHALLENGE_BYTES)
        self._waiting[challenge] = account, now_s + VALID_S
        if len(self._waiting) > WAITING_MAX:
            self._waiting.popitem(last=False)
        return challenge

    def take(self, challenge: bytes, account: int, now_s: int) -> bool:
        """Tell whether a challenge was for an account and still holds; it does so once."""
        known, until_s = self._waiting.pop(challenge, (-1, 0))
        return known == account and now_s <= until_s
