"""Single-use challenges for passkeys and signed requests, which expire after a few minutes."""

import secrets
from collections import OrderedDict

CHALLENGE_BYTES = 32
VALID_S = 300
WAITING_MAX = 10_000


class Challenges:
    """Pending challenges; the oldest are evicted first."""

    def __init__(self) -> None:
        self._waiting: OrderedDict[bytes, tuple[int, int]] = OrderedDict()
        """Account id and expiry time in Unix seconds, by challenge."""

    def new(self, account: int, now_s: int) -> bytes:
        """Return a new challenge for an account id, or for 0 if the user is not known yet."""
        challenge = secrets.token_bytes(CHALLENGE_BYTES)
        self._waiting[challenge] = account, now_s + VALID_S
        if len(self._waiting) > WAITING_MAX:
            self._waiting.popitem(last=False)
        return challenge

    def take(self, challenge: bytes, account: int, now_s: int) -> bool:
        """Consume a challenge and return whether it is unexpired and belongs to the account."""
        owner, until_s = self._waiting.pop(challenge, (-1, 0))
        return owner == account and now_s <= until_s
