"""Election-free choice between nodes that run the same duties."""

import zlib
from collections.abc import Collection

from gridpact.core.model import Party, Role
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.transactions import MovePhase
from gridpact.operations.duty import Request
from gridpact.operations.view import LedgerView

STANDBY_S = 2.0
"""Minimum real time for which work must stay undone before a standby operator takes over."""


class Standby:
    """Decides whether a node does its duties at once, or first waits for another node to do them.

    An operator starts active, and stands by after it has lost a race. This only saves rejected
    duplicates: the phase number alone ensures that each phase is moved once.
    """

    def __init__(self, party: str, *, is_operator: bool) -> None:
        """Prepare the standby. A node without the operator role always waits, and waits longer."""
        self._party = party
        # The delay differs by party, so that two standbys do not take over together.
        self._spread = zlib.crc32(party.encode()) % 100 / 100
        self._is_operator = self._is_active = is_operator
        self._seen: dict[tuple[str, int], float] = {}
        """The monotonic time since which each piece of work has been outstanding."""

    def follow_roles(self, view: LedgerView) -> None:
        """Note whether the party is an operator, which a proposal can change at any time."""
        party = view.get(party_key(self._party), Party)
        self._is_operator = party is not None and bool(party.roles & Role.OPERATOR)
        self._is_active &= self._is_operator

    def stand_by(self) -> None:
        """Note that another node was faster."""
        self._is_active, self._seen = False, {}

    def compute_wait_s(self, work: Collection[Request], now: float, age_s: float = 0) -> float:
        """Return how long to leave the outstanding work to another node; 0 to do it now.

        Args:
            age_s: the time since the state was read. Another node may have done the work since.
        """
        self._seen = {key: self._seen.get(key, now) for key in map(_identify, work)}
        if self._is_active or not work:
            return 0
        delay_s = STANDBY_S * ((1 if self._is_operator else 3) + self._spread)
        wait_s = max(0, min(self._seen.values()) + delay_s - (now - age_s))
        self._is_active = self._is_operator and wait_s == 0
        return wait_s


def _identify(request: Request) -> tuple[str, int]:
    """Return a key for outstanding work that stays the same until some node has done it."""
    # All slots of a day share a description. Without the slot, an operator that works through a
    # backlog would look absent. The rest of the body changes as more slots become due.
    return request.what, request.body.first_start_s if isinstance(request.body, MovePhase) else 0
