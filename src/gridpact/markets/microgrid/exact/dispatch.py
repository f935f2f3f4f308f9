"""Best use of the green energy of one microgrid in one period, in whole Wh and exact.

Once storage and trade are settled, what is left is a merit order: load, demand for green energy,
turbine, grid, export. It is solved in closed form, so a repaired plan loses nothing here.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.markets.microgrid.exact.window import Window


@dataclass(frozen=True, slots=True)
class Use:
    """Where green energy and load end up, in Wh."""

    buy: int
    turbine: int
    export: int
    curtail: int
    green_demanded: int
    green_other: int


@dataclass(frozen=True, slots=True)
class Place:
    """One microgrid in one period; prices in pico per Wh."""

    retail: int
    feed_in: int
    load: int
    demand: int
    renewable: int
    export_max: int
    turbine_best: int
    """Wh at which the turbine's last Wh costs no more than the grid's."""
    linear: int
    quadratic: int
    shortage: int
    steps: tuple[tuple[int, int], ...]
    """Lower steps of the demand, as (Wh, loss); falling losses, all below `shortage`."""

    @property
    def most(self) -> int:
        """Green energy that can be put anywhere at all."""
        return self.load + self.export_max + self.renewable

    def use(self, green: int) -> Use:
        """Find the cheapest use of `green` Wh, 0..`most`; of two equal ones the load's.

        The load takes green energy in falling order of what it saves, and so do the outlets,
        export and curtailment; the two falling lists are merged.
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
        return Use(
            buy=power - turbine,
            turbine=turbine,
            export=first if exports_first else second,
            curtail=second if exports_first else first,
            green_demanded=demanded,
            green_other=used - demanded,
        )

    def cost(self, green: int) -> int:
        """Cost in pico of the best use, shortage included; convex in `green`."""
        use = self.use(green)
        turbine = (self.linear + self.quadratic * use.turbine) * use.turbine
        short = self._loss(self.demand - use.green_demanded)
        return turbine + short + self.retail * use.buy - self.feed_in * use.export

    def _loss(self, short: int) -> int:
        """Loss in pico of so much demand that is not met, that of the lowest steps first."""
        loss = self.shortage * short
        for energy, pico in reversed(self.steps):
            part = min(short, energy)
            loss -= (self.shortage - pico) * part
            short -= part
        return loss

    def _worth(self, price: int) -> int:
        """How many Wh of the load are worth at least `price` when met by green energy."""
        # What a Wh saves, the loss of its step and the power that it replaces, falls from the first
        # to the last. So each step says how far its own energy goes, and the most counts.
        most = self.load + 1 - self._first_power(price)
        end, lower = self.demand, self.load + 1
        for energy, pico in reversed(self.steps):
            most = max(most, min(end, lower - self._first_power(price - pico)))
            end -= energy
        return max(most, min(end, lower - self._first_power(price - self.shortage)))

    def _first_power(self, price: int) -> int:
        """Find the first Wh of other power that costs `price` or more; load + 1 without one."""
        if self.quadratic:
            first = -(-(price - self.linear + self.quadratic) // (2 * self.quadratic))
        else:
            first = 1 if self.linear >= price else self.load + 1
        first = max(first, 1)
        if first <= self.turbine_best:
            return first
        return self.turbine_best + 1 if self.retail >= price else self.load + 1


def places(window: Window, period: int) -> list[Place]:
    """Every microgrid in one period."""
    retail = int(window.retail_pico[period])
    linear, quadratic = window.turbine_linear_pico[:, 0], window.turbine_quadratic_pico[:, 0]
    most, saving = window.upper[Column.TURBINE, :, period], retail - linear
    # Up to where a Wh of the turbine costs what one from the grid does.
    best = np.where(saving > 0, most, 0)
    best = np.where(quadratic, (saving + quadratic) // np.maximum(2 * quadratic, 1), best)
    columns = (
        window.load_wh[:, period],
        window.green_demand_wh[:, period],
        window.renewable_wh[:, period],
        window.upper[Column.EXPORT, :, period],
        best.clip(0, most),
        linear,
        quadratic,
        window.shortage_pico[:, 0],
    )
    rows = zip(*(column.tolist() for column in columns), _steps(window, period), strict=True)
    return [Place(retail, int(window.feed_in_pico[period]), *row) for row in rows]


def _steps(window: Window, period: int) -> list[tuple[tuple[int, int], ...]]:
    """Return the lower steps of every microgrid in one period."""
    if not len(window.step_wh):
        return [()] * window.microgrids
    energies = window.step_wh[:, :, period].T.tolist()
    losses = window.step_pico[:, :, 0].T.tolist()
    return [tuple(zip(*pair, strict=True)) for pair in zip(energies, losses, strict=True)]
