"""The acknowledgements that this validator counted as leader at the end of a settlement round.

The ledger requests them when participation affects scores, and only the leader knows them.
"""

from typing import TYPE_CHECKING

from gridpact.ledger.rules.keys import Participation, participation_key

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.ledger.kernel import Entry


class LedRounds:
    """Remembers, per market, which followers acknowledged the end of the last settlement round."""

    def __init__(self, markets: Sequence[str]) -> None:
        self._markets = {participation_key(market): market for market in markets}
        self._waited_for: dict[str, tuple[int, tuple[str, ...]]] = {}
        """(round, validators) by market."""

    def note(self, changes: Mapping[str, Entry | None], acknowledged: tuple[str, ...]) -> None:
        """Record the settlement rounds that a block ended.

        Args:
            changes: the block's write set.
            acknowledged: the followers that formed the commit quorum; empty except on the leader.
        """
        for key, market in self._markets.items():
            entry = changes.get(key)
            if entry is None or not isinstance(entry.value, Participation):
                continue
            if not entry.value.leader:  # the request for a report, not the report
                self._waited_for[market] = entry.value.number, acknowledged

    def waited_for(self, market: str, number: int) -> tuple[str, ...]:
        """Return the validators that acknowledged the latest round; empty unless this node led."""
        latest, validators = self._waited_for.get(market, (0, ()))
        return validators if latest == number else ()
