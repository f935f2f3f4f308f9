"""The part of a curtailment by which sellers must lower their feed-in.

`curtail` assumes that a cut lowers both the seller's feed-in and the buyer's draw. A buyer still
draws its demand, however, so only a lower feed-in can relieve the grid.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.grid.curtailment import PROBE_SHARE, curtail
from gridpact.energy.grid.limits import excess, violations

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gridpact.core.model.grid import (
        BusTrade,
        Curtailment,
        CurtailmentRule,
        DeliverableTrade,
        FloatArray,
        GridLimits,
    )
    from gridpact.energy.grid.newton_raphson import GridModel

RELIEF_MIN = 1e-9
"""Smallest relief of a limit, in per unit or percentage points, that is not solver error."""


@dataclass(frozen=True, slots=True)
class SlotCheck:
    """The grid check of one slot; the fields are the arguments of `curtail`."""

    model: GridModel
    baseline_w: FloatArray
    baseline_q_var: FloatArray
    rule: CurtailmentRule
    limits: GridLimits
    slot_length_s: int

    def curtail(self, trades: Sequence[BusTrade], *, fixed_demand: bool = False) -> Curtailment:
        """Curtail trades to the limits."""
        return curtail(
            self.model,
            trades,
            self.baseline_w,
            self.rule,
            self.limits,
            slot_length_s=self.slot_length_s,
            baseline_q_var=self.baseline_q_var,
            fixed_demand=fixed_demand,
        )

    def is_caused_by_feed_in(
        self, trades: Sequence[BusTrade], causes: Collection[tuple[str, str]]
    ) -> bool:
        """Return whether each cut is due to a violated limit that its seller can relieve.

        Args:
            trades: all trades, before curtailment.
            causes: pairs of a curtailed seller's bus and a branch or bus that caused its cut.
        """
        position, supplied = self.model.position, self.model.topology.supplied
        # A seller without supply cannot feed in, whatever the limits.
        pairs = [(position[bus], element) for bus, element in causes if supplied[position[bus]]]
        buses = sorted({bus for bus, _ in pairs})
        probe_wh = PROBE_SHARE * sum(trade.energy_wh for trade in trades)
        # Snapshot 0 is the expected flow, and each other has less feed-in at one bus.
        rows = {bus: row for row, bus in enumerate(buses, start=1)}
        load_w = np.tile(self._add_trades(trades), (len(buses) + 1, 1))
        load_w[list(rows.values()), buses] += probe_wh * SECONDS_PER_HOUR / self.slot_length_s
        flow = self.model.flow(load_w, np.tile(self.baseline_q_var, (len(load_w), 1)))
        relievable: set[tuple[int, str]] = set()
        for violation in violations(flow.snapshot(0), self.limits):
            overshoot = excess(flow, violation)
            relievable.update(
                (bus, violation.element)
                for bus, row in rows.items()
                if overshoot[row] < overshoot[0] - RELIEF_MIN
            )
        return relievable.issuperset(pairs)

    def reduce_feed_in(
        self, trades: Sequence[BusTrade], cut_wh: Sequence[int]
    ) -> tuple[DeliverableTrade, ...]:
        """Return how much of each trade's cut its seller must withhold, as `curtailed_wh`.

        All buyers draw their demand, and the energy that was not cut is fed in.
        """
        pairs = list(zip(trades, cut_wh, strict=True))
        kept = [replace(trade, energy_wh=trade.energy_wh - wh) for trade, wh in pairs]
        cut = [replace(trade, energy_wh=wh) for trade, wh in pairs]
        check = replace(self, baseline_w=self._add_trades(kept))
        return check.curtail(cut, fixed_demand=True).trades

    def _add_trades(self, trades: Sequence[BusTrade]) -> FloatArray:
        """Return the load of each bus with the baseline and the trades, in W."""
        load_wh = np.zeros_like(self.baseline_w)
        for trade in trades:
            load_wh[self.model.position[trade.seller_bus]] -= trade.energy_wh
            load_wh[self.model.position[trade.buyer_bus]] += trade.energy_wh
        return self.baseline_w + load_wh * (SECONDS_PER_HOUR / self.slot_length_s)
