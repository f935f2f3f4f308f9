"""Orders and bids that were refused because their sender's account could not pay them."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.model import AccountMode, Member, Verdict
from gridpact.energy.metering.import_warnings import number_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class DryAccounts:
    """Counts them by member, for the remarks of a run."""

    def __init__(self) -> None:
        self._refused: Counter[str] = Counter()

    def count(self, senders: Iterable[str], verdicts: Iterable[Verdict]) -> None:
        """Take what some members' transactions were told, in the same order."""
        for sender, verdict in zip(senders, verdicts, strict=True):
            if verdict == Verdict.INSUFFICIENT_FUNDS:
                self._refused[sender] += 1

    def remarks(self, members: Sequence[Member], placed: str) -> tuple[str, ...]:
        """Name each member that was refused, those with most first, with the remedy."""
        accounts = {member.participant_id: member.account for member in members}
        found = []
        for name, count in sorted(self._refused.items(), key=lambda item: (-item[1], item[0])):
            prepaid = accounts[name].mode is AccountMode.PREPAID
            dry = "its prepaid account ran dry" if prepaid else "its credit was used up"
            key = "deposit" if prepaid else "limit"
            refused = number_of(count, f"{placed} was refused", f"{placed}s were refused")
            found.append(
                f"{name}: {refused} because {dry}; raise {key} in [accounts], or in its "
                '[[participant]], or set mode = "postpaid" there'
            )
        return tuple(found)
