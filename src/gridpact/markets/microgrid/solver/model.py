"""Quadratic programme of a microgrid window, in floats with units of kWh and currency.

min 1/2 x'Qx + c'x over lower <= x <= upper with the equations of `Row` and, where microgrids trade,
sales = purchases in every period. Arrays have the shape (M, T, 12) of columns or (M, T, 3) of rows,
for M microgrids and T periods. Every bound is finite, so duals alone bound the cost from below.

Where a bid states its green demand in steps, GREEN_DEMANDED serves the first of them, and columns
after the twelve serve one lower step each.
"""

from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from functools import lru_cache
from itertools import starmap
from typing import TYPE_CHECKING, Any

import numpy as np
from scipy import sparse

from gridpact.core.errors import InputError
from gridpact.core.model.microgrids import Column, MicrogridBid, MicrogridTerms, Row
from gridpact.core.units import PPM, UWH_PER_KWH, WH_PER_KWH
from gridpact.markets.microgrid.exact.window import Window, check_consistency, unbounded_window

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

PICO_PER_WH = 1e9
"""Pico per Wh in one unit of currency per kWh."""
PER_PICO_WH2 = 1e-6
"""Currency per kWh^2 in one pico-currency per Wh^2."""


@dataclass(frozen=True, slots=True, eq=False)
class Programme:
    """A convex quadratic programme with diagonal Q. Source: [AEPS22], eqs. (1)-(12), (14)-(17)."""

    cost: FloatArray
    """Linear cost coefficients c in currency per kWh, shape (M, T, 12)."""
    curvature: FloatArray
    """Shape (M, T, 12): the diagonal of Q, in currency per kWh^2; >= 0."""
    lower: FloatArray
    upper: FloatArray
    """Upper bounds of the variables in kWh, shape (M, T, 12)."""
    constants: FloatArray
    """Shape (M, T, 3): right-hand sides of the equations, kWh."""
    kept: FloatArray
    """Shape (M,): round-trip efficiency of each storage."""
    shortage: FloatArray
    """Constant cost term in currency, shape (M, T): the cost of leaving all green demand unmet."""

    @property
    def microgrids(self) -> int:
        """Number of microgrids, M."""
        return int(self.cost.shape[0])

    @property
    def periods(self) -> int:
        """Number of periods, T."""
        return int(self.cost.shape[1])

    @property
    def matrix(self) -> Any:
        """Constraint matrix A in scipy CSC format: M x T x 3 equations, then T trade balances."""
        return _matrix(tuple(self.kept.tolist()), self.periods, self.cost.shape[2])[0]

    @property
    def transposed(self) -> Any:
        """Transpose of `matrix`."""
        return _matrix(tuple(self.kept.tolist()), self.periods, self.cost.shape[2])[1]

    @property
    def serving(self) -> tuple[int, ...]:
        """Indices of the variables that serve the load with green energy, in serving order."""
        lower = range(len(Column), self.cost.shape[2])
        return (Column.GREEN_DEMANDED, *lower, Column.GREEN_OTHER)

    def costs(self, plan: FloatArray) -> FloatArray:
        """Return a plan's cost for each microgrid and period in currency, shape (M, T)."""
        cost: FloatArray = (plan * (self.cost + 0.5 * self.curvature * plan)).sum(axis=2)
        return cost + self.shortage

    def turnovers(self, plan: FloatArray) -> FloatArray:
        """Return the sum of a plan's absolute costs and revenues in currency, shape (M,).

        Gaps are relative to this turnover, because the cost can approach zero when sales and
        expenses cancel. Unmet green demand counts at its shortage cost.
        """
        terms = plan * (self.cost + 0.5 * self.curvature * plan)
        for column in self.serving[1:-1]:
            terms[..., Column.GREEN_DEMANDED] += terms[..., column]
            terms[..., column] = 0.0
        terms[..., Column.GREEN_DEMANDED] += self.shortage
        sizes: FloatArray = np.abs(terms, out=terms).sum(axis=(1, 2))
        return sizes

    def only(self, microgrid: int) -> Programme:
        """Return the programme of one microgrid."""
        part = slice(microgrid, microgrid + 1)
        return Programme(**{field.name: getattr(self, field.name)[part] for field in fields(self)})


@lru_cache(maxsize=4)
def _matrix(kept: tuple[float, ...], periods: int, columns: int) -> tuple[Any, Any]:
    """Build `Programme.matrix` and its transpose, which solving one window needs a dozen times.

    Columns after those of `Column` serve lower steps of green demand.
    """
    shape = (len(kept), periods)
    cells = len(kept) * periods
    # Indices of the variables and of the equations, by kind, microgrid and period.
    variables = np.moveaxis(np.arange(cells * columns, dtype=np.int32).reshape(*shape, -1), -1, 0)
    rows = np.moveaxis(np.arange(cells * len(Row), dtype=np.int32).reshape(*shape, -1), -1, 0)
    balances = cells * len(Row) + np.arange(periods, dtype=np.int32)
    serving = [Column.GREEN_DEMANDED, Column.GREEN_OTHER, *range(len(Column), columns)]
    outlets = [Column.EXPORT, Column.CURTAIL, Column.SELL, Column.CHARGE]
    terms: list[tuple[Any, Any, Any]] = [
        (rows[Row.GREEN], variables[[*serving, *outlets]], 1.0),
        (rows[Row.GREEN], variables[[Column.DISCHARGE, Column.PURCHASE]], -1.0),
        (rows[Row.POWER], variables[[*serving, Column.TURBINE, Column.BUY]], 1.0),
        (rows[Row.STORED], variables[[Column.CONTENT, Column.DISCHARGE]], 1.0),
        (rows[Row.STORED], variables[Column.CHARGE], -np.array(kept)[:, np.newaxis]),
        (rows[Row.STORED], variables[Column.MISSING], -1.0),
        (rows[Row.STORED, :, 1:], variables[Column.CONTENT, :, :-1], -1.0),
        (balances, variables[Column.SELL], 1.0),
        (balances, variables[Column.PURCHASE], -1.0),
    ]
    parts = zip(*starmap(np.broadcast_arrays, terms), strict=True)
    row, column, value = (np.concatenate(part, axis=None) for part in parts)
    matrix = sparse.csc_array((value, (row, column)), shape=(rows.size + periods, variables.size))
    return matrix, matrix.T


def programme_of(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> Programme:
    """Build the joint programme of a window, in which all microgrids may trade with each other.

    Raises:
        InputError: the terms or bids are out of range or inconsistent.
    """
    if problems := check_consistency(terms, bids):
        raise InputError(problems)
    return programme_in(unbounded_window(terms, bids))


def programme_in(window: Window) -> Programme:
    """Build the joint programme from a `Window`, with the same bounds as the exact checks."""
    per_kwh = np.full(len(Column), WH_PER_KWH)
    per_kwh[Column.CONTENT] = UWH_PER_KWH
    upper_wh = window.upper.copy()
    upper_wh[Column.GREEN_DEMANDED] -= window.step_wh.sum(axis=0)
    lower, upper = (np.moveaxis(bound, 0, -1) / per_kwh for bound in (window.lower, upper_wh))
    step_kwh = np.moveaxis(window.step_wh, 0, -1) / WH_PER_KWH
    step_loss = np.moveaxis(window.step_pico, 0, -1) / PICO_PER_WH
    loss = window.shortage_pico / PICO_PER_WH
    unserved = loss * upper[..., Column.GREEN_DEMANDED] + (step_loss * step_kwh).sum(axis=-1)

    cost, curvature = np.zeros_like(upper), np.zeros_like(upper)
    cost[..., Column.BUY] = window.retail_pico
    cost[..., Column.TURBINE] = window.turbine_linear_pico
    cost[..., Column.EXPORT] = -window.feed_in_pico
    cost[..., Column.GREEN_DEMANDED] = -window.shortage_pico
    cost[..., [Column.SELL, Column.PURCHASE]] = window.fee_pico
    cost[:, -1, Column.MISSING] = window.end_pico
    curvature[..., Column.TURBINE] = 2 * PER_PICO_WH2 * window.turbine_quadratic_pico

    constants = np.zeros((*window.load_wh.shape, len(Row)))
    constants[..., Row.GREEN] = window.renewable_wh / WH_PER_KWH
    constants[..., Row.POWER] = window.load_wh / WH_PER_KWH
    constants[:, 0, Row.STORED] = window.content_start_uwh / UWH_PER_KWH
    zeros = np.zeros_like(step_kwh)
    return Programme(
        cost=np.concatenate([cost / PICO_PER_WH, zeros - step_loss], axis=-1),
        curvature=np.concatenate([curvature, zeros], axis=-1),
        lower=np.concatenate([lower, zeros], axis=-1),
        upper=np.concatenate([upper, step_kwh], axis=-1),
        constants=constants,
        kept=window.efficiency_ppm[:, 0] / PPM,
        shortage=unserved,
    )


def forbid_waste(programme: Programme) -> Programme:
    """Fix at zero the variables that no optimal plan uses, which makes the solver faster.

    A microgrid can export all of its own energy, and buy all of its load from the grid. So it never
    curtails where export earns money, and never runs a turbine that costs more than the grid.
    """
    cost, upper = programme.cost, programme.upper.copy()
    upper[cost[..., Column.EXPORT] < 0.0, Column.CURTAIL] = 0.0
    upper[cost[..., Column.TURBINE] > cost[..., Column.BUY], Column.TURBINE] = 0.0
    return replace(programme, upper=upper)


def forbid_trade(programme: Programme) -> Programme:
    """Forbid trade, which leaves M independent programmes.

    Source: [AEPS22], eqs. (1)-(11), (13): the disagreement point.
    """
    upper = programme.upper.copy()
    upper[..., [Column.SELL, Column.PURCHASE]] = 0.0
    return replace(programme, upper=upper)
