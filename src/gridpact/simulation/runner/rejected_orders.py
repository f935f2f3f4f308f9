"""Tracking of the orders and bids that the ledger rejected, for the warnings of a run."""

from collections import Counter
from typing import TYPE_CHECKING

from gridpact.core.model import AccountMode, Verdict
from gridpact.energy.metering.import_warnings import number_of
from gridpact.ledger.rules.transactions import Kind
from gridpact.simulation.scenario.setting_effects import REJECTED

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Member

_NOUNS = {
    Kind.ORDER: "order",
    Kind.SEALED_ORDER: "order",
    Kind.REVEAL: "order",
    Kind.SLOT_QUOTES: "order",
    Kind.BLOCK_ORDER: "block order",
    Kind.BID: "bid",
    Kind.STEPPED_BID: "bid",
    Kind.REQUEST: "request",
    Kind.SUPPLY_OFFER: "offer",
    Kind.GOODS_ORDER: "certificate or allowance order",
}
"""The transactions with which members trade. A rejected contract ends the run instead."""
GATED = _NOUNS.keys() - {Kind.GOODS_ORDER} | {Kind.CONTRACT}
"""The transactions that must arrive before a gate closes."""
LATE = {Verdict.GATE_CLOSED, Verdict.NOT_CALLED, Verdict.NOT_REVEALING}
"""The result codes of those that arrive afterwards."""
_CAUSES = {
    Verdict.BID_WRONG: "a price or energy was out of range; `gridpact validate` names the setting",
    Verdict.BEYOND_DEVICES: "the energy was outside its registered power limits",
    Verdict.TOO_MANY_ORDERS: "it had too many in one slot; raise orders_per_slot in [market]",
}


class RejectedOrders:
    """Counts rejected orders by member and cause."""

    def __init__(self) -> None:
        self._counts: Counter[tuple[str, str, Verdict]] = Counter()

    def count(self, sender: str, kind: Kind, verdict: Verdict) -> None:
        """Count a rejected transaction, if it is an order."""
        if kind in _NOUNS:
            self._counts[sender, _NOUNS[kind], verdict] += 1

    def list_warnings(self, members: Sequence[Member]) -> list[str]:
        """Return a warning for each member and cause, most rejections first."""
        by_name = {member.participant_id: member for member in members}
        ranked = sorted(self._counts.items(), key=lambda item: (-item[1], item[0]))
        return [
            f"{name}: {number_of(count, f'{noun} was', f'{noun}s were')}{REJECTED}"
            + _explain(verdict, by_name[name])
            for (name, noun, verdict), count in ranked
        ]


def _explain(verdict: Verdict, member: Member) -> str:
    if verdict != Verdict.INSUFFICIENT_FUNDS:
        return _CAUSES.get(verdict, f"of {verdict.name}; see `gridpact manual transactions`")
    is_prepaid = member.account.mode is AccountMode.PREPAID
    cause = "its prepaid balance was too low" if is_prepaid else "it reached its credit limit"
    key = "deposit" if is_prepaid else "limit"
    return (
        f"{cause}; raise {key} in [accounts], or in its [[participant]], or set "
        'mode = "postpaid" there'
    )
