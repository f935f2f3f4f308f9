"""Whom this validator waited for when it led the last decision of a settlement round.

The ledger asks for that where taking part counts in scores; nobody but the leader can say it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.ledger.rules.keys import Participation, participation_key

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.ledger.kernel import Entry


class LedRounds:
    """Remembers the last round of each market, since this process began."""

    def __init__(self, markets: Sequence[str]) -> None:
        self._markets = {participation_key(market): market for market in markets}
        self._waited_for: dict[str, tuple[int, tuple[str, ...]]] = {}
        """(round, validators) by market."""

    def note(self, changes: Mapping[str, Entry | None], acknowledged: tuple[str, ...]) -> None:
        """Look whether a block ended rounds.

        Args:
            changes: of the state, by the block.
            acknowledged: see `Decide`.
        """
        for key, market in self._markets.items():
            entry = changes.get(key)
            if entry is None or not isinstance(entry.value, Participation):
                continue
            if not entry.value.leader:  # asked for, and not the report itself
                self._waited_for[market] = entry.value.number, acknowledged

    def waited_for(self, market: str, number: int) -> tuple[str, ...]:
        """Return the validators; empty where another one led, or the round is not the last."""
        held, validators = self._waited_for.get(market, (0, ()))
        return validators if held == number else ()
