"""Exact economic dispatch of one microgrid's green energy in one period, in integer Wh.

With storage and trade fixed, the remaining problem is a merit order of load, green demand, turbine,
grid and export. It is solved in closed form, so this step of a repair adds no cost.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.markets.microgrid.exact.window import Window


@dataclass(frozen=True, slots=True)
class Dispatch:
    """Dispatch of the green energy and supply of the load, in Wh."""

    buy: int
    turbine: int
    export: int
    curtail: int
    green_demanded: int
    green_other: int


@dataclass(frozen=True, slots=True)
class DispatchProblem:
    """Dispatch problem of one microgrid in one period; prices are in pico per Wh."""

    retail: int
    feed_in: int
    load: int
    demand: int
    renewable: int
    export_max: int
    turbine_best: int
    """Turbine output up to which its marginal cost does not exceed the retail price."""
    linear: int
    quadratic: int
    shortage: int
    steps: tuple[tuple[int, int], ...]
    """Lower steps of the green demand as (Wh, shortage cost), by falling cost, below `shortage`."""

    @property
    def most(self) -> int:
        """Maximum green energy that load, export and curtailment can absorb."""
        return self.load + self.export_max + self.renewable

    def use(self, green: int) -> Dispatch:
        """Return the cheapest dispatch of `green` Wh, 0..`most`; ties go to the load.

        The load and the outlets (export and curtailment) each take green energy in order of falling
        marginal value. The two merit orders are merged.
        """
        first_price, second_price = max(self.feed_in, 0), min(self.feed_in, 0)
        exports_first = self.feed_in >= 0
        caps = (self.export_max, self.renewable)
        first_max, second_max = caps if exports_first else caps[::-1]
        used = min(green, self._worth(first_price))
        first = min(green - used, first_max)
        used += min(green - used - first, max(0, self._worth(second_price) - used))
        second = min(green - used - first, second_max)
        used = green - first - second
        power = self.load - used
        turbine = min(self.turbine_best, power)
        demanded = min(used, self.demand)
        return Dispatch(
            buy=power - turbine,
            turbine=turbine,
            export=first if exports_first else second,
            curtail=second if exports_first else first,
            green_demanded=demanded,
            green_other=used - demanded,
        )

    # Each slot's window repeats most periods of the previous one.
    @lru_cache(maxsize=8192)  # noqa: B019 - bounded, and `self` is a few integers
    def cost(self, green: int) -> int:
        """Return the optimal dispatch cost in pico, with shortage; convex in `green`."""
        use = self.use(green)
        turbine = (self.linear + self.quadratic * use.turbine) * use.turbine
        short = self._loss(self.demand - use.green_demanded)
        return turbine + short + self.retail * use.buy - self.feed_in * use.export

    def _loss(self, short: int) -> int:
        """Return the shortage cost in pico of unmet demand, shedding the lowest steps first."""
        loss = self.shortage * short
        for energy, pico in reversed(self.steps):
            part = min(short, energy)
            loss -= (self.shortage - pico) * part
            short -= part
        return loss

    def _worth(self, price: int) -> int:
        """Return the Wh of load for which green energy has a marginal value of >= `price`."""
        # The marginal value (the step's shortage cost plus the displaced power) is decreasing, so
        # each step yields a candidate limit and the largest one applies.
        limit = self.load + 1 - self._first_power(price)
        end, lower = self.demand, self.load + 1
        for energy, pico in reversed(self.steps):
            limit = max(limit, min(end, lower - self._first_power(price - pico)))
            end -= energy
        return max(limit, min(end, lower - self._first_power(price - self.shortage)))

    def _first_power(self, price: int) -> int:
        """Return the number of the first turbine or grid Wh that costs >= `price`, or load + 1."""
        if self.quadratic:
            first = -(-(price - self.linear + self.quadratic) // (2 * self.quadratic))
        else:
            first = 1 if self.linear >= price else self.load + 1
        first = max(first, 1)
        if first <= self.turbine_best:
            return first
        return self.turbine_best + 1 if self.retail >= price else self.load + 1


def build_dispatch_problems(window: Window, period: int) -> list[DispatchProblem]:
    """Return the dispatch problem of every microgrid in one period."""
    retail = int(window.retail_pico[period])
    linear, quadratic = window.turbine_linear_pico[:, 0], window.turbine_quadratic_pico[:, 0]
    upper, saving = window.upper[Column.TURBINE, :, period], retail - linear
    # Run the turbine up to where its marginal cost reaches the retail price.
    best = np.where(saving > 0, upper, 0)
    best = np.where(quadratic, (saving + quadratic) // np.maximum(2 * quadratic, 1), best)
    columns = (
        window.load_wh[:, period],
        window.green_demand_wh[:, period],
        window.renewable_wh[:, period],
        window.upper[Column.EXPORT, :, period],
        best.clip(0, upper),
        linear,
        quadratic,
        window.shortage_pico[:, 0],
    )
    rows = zip(*(column.tolist() for column in columns), _steps(window, period), strict=True)
    return [DispatchProblem(retail, int(window.feed_in_pico[period]), *row) for row in rows]


def _steps(window: Window, period: int) -> list[tuple[tuple[int, int], ...]]:
    """Return each microgrid's lower green demand steps in a period, as (Wh, shortage cost)."""
    if not len(window.step_wh):
        return [()] * window.microgrids
    energies = window.step_wh[:, :, period].T.tolist()
    losses = window.step_pico[:, :, 0].T.tolist()
    return [tuple(zip(*pair, strict=True)) for pair in zip(energies, losses, strict=True)]
