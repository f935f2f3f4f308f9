"""Exact economic dispatch of each microgrid's green energy in each period, in integer Wh.

With storage and trade fixed, the remaining problem is a merit order of load, green demand, turbine,
grid and export. It is solved in closed form, so this step of a repair adds no cost.
"""

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.markets.microgrid.exact.window import Window

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray


@dataclass(frozen=True, slots=True, eq=False)
class Dispatch:
    """Dispatch of the green energy and supply of the load, in Wh."""

    buy: IntArray
    turbine: IntArray
    export: IntArray
    curtail: IntArray
    green_demanded: IntArray
    green_other: IntArray


@dataclass(frozen=True, eq=False)
class DispatchProblem:
    """Independent dispatch problems, as arrays that broadcast to (microgrids, periods).

    Prices are in pico per Wh. A cost has four terms of at most `TERM_MAX`, so it fits 64 bits.
    """

    retail: IntArray
    feed_in: IntArray
    load: IntArray
    demand: IntArray
    renewable: IntArray
    export_max: IntArray
    turbine_best: IntArray
    """Turbine output up to which its marginal cost does not exceed the retail price."""
    linear: IntArray
    quadratic: IntArray
    shortage: IntArray
    steps: tuple[tuple[IntArray, IntArray], ...]
    """Lower steps of the green demand as (Wh, shortage cost), by falling cost, below `shortage`."""

    @property
    def most(self) -> IntArray:
        """Maximum green energy that load, export and curtailment can absorb."""
        return self.load + self.export_max + self.renewable

    def use(self, green: IntArray) -> Dispatch:
        """Return the cheapest dispatch of `green` Wh, 0..`most`; ties go to the load.

        The load and the outlets (export and curtailment) each take green energy in order of falling
        marginal value. The two merit orders are merged.
        """
        first_worth, second_worth = self._worths
        exports_first = self.feed_in >= 0
        first_max = np.where(exports_first, self.export_max, self.renewable)
        second_max = np.where(exports_first, self.renewable, self.export_max)
        used = np.minimum(green, first_worth)
        first = np.minimum(green - used, first_max)
        used += np.minimum(green - used - first, np.maximum(0, second_worth - used))
        second = np.minimum(green - used - first, second_max)
        used = green - first - second
        power = self.load - used
        turbine = np.minimum(self.turbine_best, power)
        demanded = np.minimum(used, self.demand)
        return Dispatch(
            buy=power - turbine,
            turbine=turbine,
            export=np.where(exports_first, first, second),
            curtail=np.where(exports_first, second, first),
            green_demanded=demanded,
            green_other=used - demanded,
        )

    def cost(self, green: IntArray) -> IntArray:
        """Return the optimal dispatch cost in pico, with shortage; convex in `green`."""
        use = self.use(green)
        turbine = (self.linear + self.quadratic * use.turbine) * use.turbine
        short = self._loss(self.demand - use.green_demanded)
        total: IntArray = turbine + short + self.retail * use.buy - self.feed_in * use.export
        return total

    def compute_demand(self, price: IntArray) -> IntArray:
        """Return the green Wh that save or earn at least `price`, which must not be negative."""
        return self._worth(price) + np.where(self.feed_in >= price, self.export_max, 0)

    def _loss(self, short: IntArray) -> IntArray:
        """Return the shortage cost in pico of unmet demand, shedding the lowest steps first."""
        loss = self.shortage * short
        for energy, pico in reversed(self.steps):
            part = np.minimum(short, energy)
            loss -= (self.shortage - pico) * part
            short = short - part
        return loss

    @cached_property
    def _worths(self) -> tuple[IntArray, IntArray]:
        """The load that is served before the better outlet, and before the worse one."""
        return self._worth(np.maximum(self.feed_in, 0)), self._worth(np.minimum(self.feed_in, 0))

    def _worth(self, price: IntArray) -> IntArray:
        """Return the Wh of load for which green energy has a marginal value of >= `price`."""
        # The marginal value (the step's shortage cost plus the displaced power) is decreasing, so
        # each step yields a candidate limit and the largest one applies.
        limit = self.load + 1 - self._first_power(price)
        end, lower = self.demand, self.load + 1
        for energy, pico in reversed(self.steps):
            limit = np.maximum(limit, np.minimum(end, lower - self._first_power(price - pico)))
            end = end - energy
        first_step = np.minimum(end, lower - self._first_power(price - self.shortage))
        worth: IntArray = np.maximum(limit, first_step)
        return worth

    def _first_power(self, price: IntArray) -> IntArray:
        """Return the number of the first turbine or grid Wh that costs >= `price`, or load + 1."""
        rising = -(-(price - self.linear + self.quadratic) // np.maximum(2 * self.quadratic, 1))
        flat = np.where(self.linear >= price, 1, self.load + 1)
        turbine = np.maximum(np.where(self.quadratic, rising, flat), 1)
        grid = np.where(self.retail >= price, self.turbine_best + 1, self.load + 1)
        return np.where(turbine <= self.turbine_best, turbine, grid)


def build_dispatch_problem(window: Window) -> DispatchProblem:
    """Return the dispatch problem of all microgrids and periods of a window."""
    quadratic = window.turbine_quadratic_pico
    upper = window.upper[Column.TURBINE]
    saving = window.retail_pico - window.turbine_linear_pico
    # Run the turbine up to where its marginal cost reaches the retail price.
    best = np.where(saving > 0, upper, 0)
    best = np.where(quadratic, (saving + quadratic) // np.maximum(2 * quadratic, 1), best)
    return DispatchProblem(
        retail=window.retail_pico,
        feed_in=window.feed_in_pico,
        load=window.load_wh,
        demand=window.green_demand_wh,
        renewable=window.renewable_wh,
        export_max=window.upper[Column.EXPORT],
        turbine_best=best.clip(0, upper),
        linear=window.turbine_linear_pico,
        quadratic=quadratic,
        shortage=window.shortage_pico,
        steps=tuple(zip(window.step_wh, window.step_pico, strict=True)),
    )
