"""The part of a curtailment by which sellers must lower their feed-in.

`curtail` assumes that a cut lowers both the seller's feed-in and the buyer's draw. A buyer still
draws its demand, however, so only a lower feed-in can relieve the grid.
"""

from dataclasses import dataclass, replace
from operator import sub
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.grid.curtailment import PROBE_SHARE, curtail
from gridpact.energy.grid.limits import excess, violations

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from numpy.typing import ArrayLike

    from gridpact.core.model.grid import (
        BusTrade,
        Curtailment,
        CurtailmentRule,
        DeliverableTrade,
        FloatArray,
        GridLimits,
        LimitKind,
    )
    from gridpact.energy.grid.newton_raphson import GridModel

RELIEF_MIN = 1e-9
"""Smallest relief of a limit, in per unit or percentage points, that is not solver error."""
SEVERITY_MIN = 0.01
"""Smallest change of a violation's severity that counts; distant feed-in has less effect."""
SUPPORT_STEPS = 16
"""Steps in which a seller's cut is tried as support for the buyers near it."""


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

    def is_harmed_by_withholding(self, trades: Sequence[BusTrade], cut_wh: Sequence[int]) -> bool:
        """Return whether withholding the cuts in full would cause or worsen a violation."""
        expected_w = self._add_trades(trades)
        before, after = self._measure_severities(
            [expected_w, expected_w + self._at_sellers(trades, cut_wh)]
        )
        return any(value > before.get(key, 0) + SEVERITY_MIN for key, value in after.items())

    def reduce_feed_in(
        self, trades: Sequence[BusTrade], cut_wh: Sequence[int]
    ) -> tuple[DeliverableTrade, ...]:
        """Return how much of each trade's cut its seller must withhold, as `curtailed_wh`.

        All buyers draw their demand, and the energy that was not cut is fed in.
        """
        support_wh = self._find_support(trades, cut_wh)
        pairs = list(zip(trades, map(sub, cut_wh, support_wh, strict=True), strict=True))
        kept = [replace(trade, energy_wh=trade.energy_wh - wh) for trade, wh in pairs]
        cut = [replace(trade, energy_wh=wh) for trade, wh in pairs]
        check = replace(self, baseline_w=self._add_trades(kept))
        results = zip(check.curtail(cut, fixed_demand=True).trades, support_wh, strict=True)
        return tuple(replace(fed, delivered_wh=fed.delivered_wh + wh) for fed, wh in results)

    def _find_support(self, trades: Sequence[BusTrade], cut_wh: Sequence[int]) -> list[int]:
        """Return the part of each cut that must be fed in, because nearby buyers depend on it.

        `curtail` accepts every violation of its baseline, so withholding must not cause any there.
        Bus by bus, this finds the least feed-in that brings the sum of severities to its minimum.
        """
        support_wh = [0] * len(trades)
        load_w = self._add_trades(trades) + self._at_sellers(trades, cut_wh)
        shares = np.arange(SUPPORT_STEPS + 1)[:, np.newaxis] / SUPPORT_STEPS
        for bus in sorted(
            {trade.seller_bus for trade, wh in zip(trades, cut_wh, strict=True) if wh}
        ):
            own_wh = [
                wh * (trade.seller_bus == bus) for trade, wh in zip(trades, cut_wh, strict=True)
            ]
            loads_w = load_w - shares * self._at_sellers(trades, own_wh)
            sums = np.array(
                [sum(severities.values()) for severities in self._measure_severities(loads_w)]
            )
            # If every flow collapses, other sellers' support is needed as well.
            step = (
                SUPPORT_STEPS
                if np.isinf(sums).all()
                else int((sums <= sums.min() + SEVERITY_MIN).argmax())
            )
            load_w = loads_w[step]
            support_wh = [
                old + wh * step // SUPPORT_STEPS for old, wh in zip(support_wh, own_wh, strict=True)
            ]
        return support_wh

    def _measure_severities(self, loads_w: ArrayLike) -> list[dict[tuple[LimitKind, str], float]]:
        """Return the severity of each violation, for each row of bus loads."""
        rows_w = np.asarray(loads_w)
        flow = self.model.flow(rows_w, np.tile(self.baseline_q_var, (len(rows_w), 1)))
        severities: list[dict[tuple[LimitKind, str], float]] = [{} for _ in rows_w]
        for violation in violations(flow, self.limits):
            severities[violation.snapshot][violation.kind, violation.element] = violation.severity
        return severities

    def _at_sellers(self, trades: Sequence[BusTrade], energy_wh: Sequence[int]) -> FloatArray:
        """Return the power of some energy of each trade at the sellers' buses, in W."""
        buses = [self.model.position[trade.seller_bus] for trade in trades]
        sums_wh = np.bincount(buses, energy_wh, len(self.baseline_w)).astype(np.float64)
        return sums_wh * (SECONDS_PER_HOUR / self.slot_length_s)

    def _add_trades(self, trades: Sequence[BusTrade]) -> FloatArray:
        """Return the load of each bus with the baseline and the trades, in W."""
        load_wh = np.zeros_like(self.baseline_w)
        for trade in trades:
            load_wh[self.model.position[trade.seller_bus]] -= trade.energy_wh
            load_wh[self.model.position[trade.buyer_bus]] += trade.energy_wh
        return self.baseline_w + load_wh * (SECONDS_PER_HOUR / self.slot_length_s)
