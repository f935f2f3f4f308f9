"""Tracking of orders and bids that were rejected for insufficient funds."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.model import AccountMode, Member, Verdict
from gridpact.energy.metering.import_warnings import number_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class DryAccounts:
    """Counts unfunded orders by member, for the warnings of a run."""

    def __init__(self) -> None:
        self._rejected: Counter[str] = Counter()

    def count(self, senders: Iterable[str], verdicts: Iterable[Verdict]) -> None:
        """Count the rejections among `verdicts`, which are in the same order as `senders`."""
        for sender, verdict in zip(senders, verdicts, strict=True):
            if verdict == Verdict.INSUFFICIENT_FUNDS:
                self._rejected[sender] += 1

    def list_warnings(self, members: Sequence[Member], placed: str) -> tuple[str, ...]:
        """Return a warning with a remedy for each affected member, most rejections first."""
        accounts = {member.participant_id: member.account for member in members}
        warnings = []
        for name, count in sorted(self._rejected.items(), key=lambda item: (-item[1], item[0])):
            prepaid = accounts[name].mode is AccountMode.PREPAID
            cause = "its prepaid balance was too low" if prepaid else "it reached its credit limit"
            key = "deposit" if prepaid else "limit"
            rejected = number_of(count, f"{placed} was rejected", f"{placed}s were rejected")
            warnings.append(
                f"{name}: {rejected} because {cause}; raise {key} in [accounts], or in its "
                '[[participant]], or set mode = "postpaid" there'
            )
        return tuple(warnings)
