"""The trades of a real market's day with both parties, so that corrections can follow each pair.

A slot's contracts are archived when it becomes final. These records keep what its settlement read
from them, until the day ends.
"""

from collections.abc import Callable, Mapping, Sequence

from gridpact.core.codec import Int64, Name, Natural, Wire
from gridpact.core.model import Contract, Side
from gridpact.core.model.certificates import Flag
from gridpact.ledger.rules.obligations import Allocation
from gridpact.ledger.settlement import deliverable_wh
from gridpact.ledger.settlement.transfers import AgreedTransfer

PAIRED_DAY = "paired-day"
PAIRS_SINCE = 7
"""First version of the rules that keeps these records."""


class PairedTrade(Wire, frozen=True):
    """One party's copy of a trade."""

    number: Natural
    """Number of the trade within the slot; 0 for a microgrid's flow, of which a pair has one."""
    counterparty: Name
    energy_wh: Natural
    """Contracted energy, net of curtailment."""
    price_sum_micro_per_kwh: Int64
    """Twice the price; 0 for a microgrid's flow, which transfers pay for."""


class PairedSide(Wire, frozen=True):
    """All of a member's sales or purchases in a slot, and how its reading covers them."""

    side: Side
    allocation: Allocation
    ordered_wh: Natural
    """For `Allocation.SCALED`, the energy to which the reading is compared, if that is more than
    the trades.
    """
    trades: list[PairedTrade]
    """In the order of their allocation, which also breaks ties in rounding."""


class PairedSlot(Wire, frozen=True):
    """A member's trades in a settled slot."""

    start_s: Natural
    sides: list[PairedSide]
    is_anonymous: Flag
    """1 if certificates do not follow these trades."""
    transfer: AgreedTransfer | None
    """None outside a microgrid market."""


class PairedDay(Wire, frozen=True):
    """A member's slots with trades, in chronological order. Corrections never edit it."""

    slots: list[PairedSlot]

    def is_needed(self) -> bool:
        """Return whether the member may have a share of a gain, which needs no energy."""
        return any(slot.transfer is not None for slot in self.slots)


def paired_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's `PairedDay`."""
    return f"{PAIRED_DAY}/{owner}/{market}/{day}"


def pair_contracts(
    start_s: int,
    contracts: Mapping[str, Sequence[Contract]],
    allocation: Allocation,
    get_ordered_wh: Callable[[str, Side], int] = lambda *_: 0,
    *,
    is_anonymous: bool = False,
) -> dict[str, PairedSlot]:
    """Return the record of each member that has contracts in a slot."""
    records = {}
    for owner, own in contracts.items():
        sides = []
        for side in Side:
            trades = [
                PairedTrade(c.trade, c.counterparty, deliverable_wh(c), c.price_sum_micro_per_kwh)
                for c in sorted(own, key=lambda contract: contract.trade)
                if c.side == side
            ]
            if trades:
                sides.append(PairedSide(side, allocation, get_ordered_wh(owner, side), trades))
        if sides:
            records[owner] = PairedSlot(start_s, sides, int(is_anonymous), None)
    return records
