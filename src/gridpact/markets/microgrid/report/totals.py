"""Totals of a run by microgrid, shared by the tables, the terminal and `run.json`."""

from dataclasses import astuple, dataclass
from typing import TYPE_CHECKING

from gridpact.simulation.reports.winners import change_of

if TYPE_CHECKING:
    from gridpact.markets.microgrid.outcome import MicrogridOutcome

ROWS_MAX = 12
"""Maximum number of microgrids that a short table lists in full."""
ENDS_SHOWN = 5
"""Number of largest gains, and of largest losses, shown when a table cannot list all microgrids."""


@dataclass(frozen=True, slots=True)
class Sums:
    """One microgrid's totals over all slots; the fields are keys of `run.json`."""

    sold_wh: int
    """Delivered sales; `purchased_wh` also counts delivered energy."""
    purchased_wh: int
    missing_wh: int
    """Energy sold but not delivered."""
    penalty_nano: int
    """Compensation paid for undelivered energy."""
    transfer_nano: int
    """Net transfers from the other microgrids; positive if received."""
    cost_nano: int
    """Realised cost, including transfers and penalties."""
    alone_cost_nano: int
    """Cost without trade, plus the value of the final energy that trade leaves beyond it."""

    @property
    def gain_nano(self) -> int:
        """Savings from trade."""
        return self.alone_cost_nano - self.cost_nano


def sums_of(outcome: MicrogridOutcome, number: int, final_energy_nano: int) -> Sums:
    """Return the totals of the microgrid with this index in the scenario."""
    slots = outcome.slots
    return Sums(
        sold_wh=sum(slot.sent_wh[number] for slot in slots),
        purchased_wh=sum(slot.received_wh[number] for slot in slots),
        missing_wh=sum(slot.missing_wh[number] for slot in slots),
        penalty_nano=sum(slot.penalty_nano[number] for slot in slots),
        transfer_nano=sum(slot.transfer_nano[number] for slot in slots),
        cost_nano=sum(slot.cost_nano[number] for slot in slots),
        alone_cost_nano=sum(costs[number] for costs in outcome.alone_cost_nano) + final_energy_nano,
    )


def together(sums: list[Sums]) -> Sums:
    """Return the field-by-field sum of several microgrids' totals."""
    return Sums(*map(sum, zip(*map(astuple, sums), strict=True)))


def select_table_rows(sums: list[Sums]) -> list[int]:
    """Return the indexes of the microgrids in a short table: all, or the extremes by gain.

    The largest gains come first, and the largest loss comes last.
    """
    if len(sums) <= ROWS_MAX:
        return list(range(len(sums)))
    order = sorted(range(len(sums)), key=lambda i: (-sums[i].gain_nano, i))
    gained = [i for i in order if change_of(sums[i].gain_nano) >= 0]
    lost = [i for i in order if change_of(sums[i].gain_nano) < 0]
    return gained[:ENDS_SHOWN] + lost[-ENDS_SHOWN:]
