"""Sums of a run for each microgrid: the same in tables, at the terminal and in `run.json`."""

from __future__ import annotations

from dataclasses import astuple, dataclass
from typing import TYPE_CHECKING

from gridpact.simulation.reports.winners import change_of

if TYPE_CHECKING:
    from gridpact.markets.microgrid.outcome import MicrogridOutcome

ROWS_MAX = 12
"""Microgrids up to which a short table has them all."""
ENDS_SHOWN = 5
"""Of many, how many of those that gained, and of those that lost."""


@dataclass(frozen=True, slots=True)
class Sums:
    """One microgrid over all slots; names are those of the keys in `run.json`."""

    sold_wh: int
    """Delivered, as what is purchased."""
    purchased_wh: int
    missing_wh: int
    """Sold and not delivered."""
    penalty_nano: int
    """Paid for that."""
    transfer_nano: int
    """+ received."""
    cost_nano: int
    """After everything."""
    alone_cost_nano: int
    """Without trade."""

    @property
    def gain_nano(self) -> int:
        """What trade brought."""
        return self.alone_cost_nano - self.cost_nano


def sums_of(outcome: MicrogridOutcome, number: int) -> Sums:
    """Add up one microgrid, by its place in the scenario."""
    slots = outcome.slots
    return Sums(
        sold_wh=sum(slot.sent_wh[number] for slot in slots),
        purchased_wh=sum(slot.received_wh[number] for slot in slots),
        missing_wh=sum(slot.missing_wh[number] for slot in slots),
        penalty_nano=sum(slot.penalty_nano[number] for slot in slots),
        transfer_nano=sum(
            slot.agreements[number].transfer_nano for slot in slots if slot.agreements
        ),
        cost_nano=sum(slot.cost_nano[number] for slot in slots),
        alone_cost_nano=sum(costs[number] for costs in outcome.alone_cost_nano),
    )


def together(sums: list[Sums]) -> Sums:
    """Add up several microgrids."""
    return Sums(*map(sum, zip(*map(astuple, sums), strict=True)))


def telling(sums: list[Sums]) -> list[int]:
    """Choose the microgrids of a short table, by place: all, or the outer ends of the gains.

    Of many it has those that gained most, then those that lost, the largest loss last.
    """
    if len(sums) <= ROWS_MAX:
        return list(range(len(sums)))
    order = sorted(range(len(sums)), key=lambda i: (-sums[i].gain_nano, i))
    gained = [i for i in order if change_of(sums[i].gain_nano) >= 0]
    lost = [i for i in order if change_of(sums[i].gain_nano) < 0]
    return gained[:ENDS_SHOWN] + lost[-ENDS_SHOWN:]
