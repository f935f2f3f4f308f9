"""Lagrangian lower bound on the cost of any feasible plan.

For integers y, one for each equation, no plan within its limits costs less than

    g(y) = b'y + sum over columns of min over [least, most] of 1/2 q x^2 + (c - A'y) x

This holds for any y, and good duals bring the bound close to the optimal cost. Each minimum is over
real x and floored to whole pico, so the sum is an integer and still a bound.
"""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.microgrids import Column, Row
from gridpact.core.units import UWH_PER_WH
from gridpact.markets.microgrid.exact.dispatch import build_dispatch_problem
from gridpact.markets.microgrid.exact.plan import exact_sums
from gridpact.markets.microgrid.exact.window import DUAL_MAX, DUAL_TERM_MAX, Window

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

TERMS = 14
"""Terms per microgrid and period: one minimum per column, and the constants of two rows."""


def dual_limit(window: Window) -> int:
    """Return the largest dual magnitude whose products fit 64 bits, in pico per Wh."""
    return min(DUAL_MAX, DUAL_TERM_MAX // window.energy_max_wh)


def lower_bounds_pico(window: Window, duals: IntArray, balance: IntArray) -> list[int]:
    """Return each microgrid's part of g(y); their sum bounds the joint problem.

    In a window without trade, the balance duals are irrelevant and each part bounds the cost of its
    own microgrid.

    Args:
        window: M microgrids, T periods.
        duals: duals of the equations in pico per Wh, shape (rows, M, T). Those of STORED are per Wh
            of storage content.
        balance: duals of the trade balances, shape (T,). All duals must be within `dual_limit`,
            which keeps every product below 2^63.
    """
    green, power, stored = duals[Row.GREEN], duals[Row.POWER], duals[Row.STORED]
    upper = window.upper
    terms = np.empty((TERMS, window.microgrids, window.periods), np.int64)

    def linear(column: Column, reduced: IntArray) -> None:
        """Write the minimum of a linear cost between 0 and the column's upper bound."""
        np.multiply(np.minimum(reduced, 0), upper[column], out=terms[column])

    used = green + power
    trade = green + balance
    linear(Column.BUY, window.retail_pico - power)
    terms[Column.TURBINE] = _turbine_minimum(window, window.turbine_linear_pico - power)
    terms[Column.CHARGE] = _charge_minimum(window, green, stored)
    linear(Column.DISCHARGE, green - stored)
    linear(Column.EXPORT, -window.feed_in_pico - green)
    linear(Column.CURTAIL, -green)
    linear(Column.GREEN_DEMANDED, -window.shortage_pico - used)
    linear(Column.GREEN_OTHER, -used)
    terms[Column.CONTENT] = _content_minimum(window, stored)
    linear(Column.SELL, window.fee_pico - trade)
    linear(Column.PURCHASE, window.fee_pico + trade)
    linear(Column.MISSING, window.end_pico + stored)
    # b'y and the shortage that c'x leaves out: c'x has -shortage x GREEN_DEMANDED only.
    terms[12] = window.renewable_wh * green + window.green_demand_wh * window.shortage_pico
    for energy, pico in zip(window.step_wh, window.step_pico, strict=True):
        terms[Column.GREEN_DEMANDED] += energy * _step_minimum(window.shortage_pico, pico, used)
    np.multiply(window.load_wh, power, out=terms[13])
    return _sum_with_start(window, terms, stored)


def storage_bounds_pico(window: Window, stored: IntArray) -> list[int]:
    """Return a bound on each microgrid's cost without trade, from the duals of STORED alone.

    With a value for stored energy, each period has its best dispatch in closed form: the storage
    discharges while green energy saves more than that value, and charges while it saves less than
    the value after losses.

    Args:
        stored: the duals, shape (M, T), from minus `dual_limit` to 0.
    """
    problem, value = build_dispatch_problem(window), -stored
    after_losses = -(window.efficiency_ppm * stored // UWH_PER_WH)  # Rounding up keeps the bound.
    renewable, power = window.renewable_wh, window.upper[Column.CHARGE]
    green = renewable.clip(problem.compute_demand(value), problem.compute_demand(after_losses))
    drawn = (green - renewable).clip(-power, power)
    terms = [
        problem.cost(renewable + drawn),
        drawn * np.where(drawn > 0, value, after_losses),
        _content_minimum(window, stored),
        np.minimum(window.end_pico + stored, 0) * window.upper[Column.MISSING],
    ]
    return _sum_with_start(window, np.array(terms), stored)


def _sum_with_start(window: Window, terms: IntArray, stored: IntArray) -> list[int]:
    """Sum a bound's terms by microgrid, and add the term of the initial storage content."""
    start = _per_wh(stored[:, :1], window.content_start_uwh[:, np.newaxis])
    started = exact_sums(start[np.newaxis])
    return [part + first for part, first in zip(exact_sums(terms), started, strict=True)]


def _step_minimum(first: IntArray, pico: IntArray, used: IntArray) -> IntArray:
    """Return the amount per Wh by which a lower step of green demand changes the bound.

    The bound first values all green demand at the first step's shortage cost. A lower step costs
    less when it is unmet and saves less when it is served, and this corrects for both. Neither
    difference exceeds the shortage costs.
    """
    minimum: IntArray = np.minimum(0, -pico - used) - np.minimum(0, -first - used) - (first - pico)
    return minimum


def _turbine_minimum(window: Window, reduced: IntArray) -> IntArray:
    """Return the floor of min a x^2 + r x over 0 <= x <= upper.

    With x0 = floor(-r / 2a), the fractional Wh up to the vertex saves a further s^2 / 4a, where s =
    -r - 2a x0 < 2a <= 2^21. No product is therefore larger than r x0.
    """
    a, upper = window.turbine_quadratic_pico, window.upper[Column.TURBINE]
    saving = np.maximum(-reduced, 0)
    slope = np.maximum(2 * a, 1)
    best = np.where(a > 0, saving // slope, upper)
    whole = np.minimum(best, upper)
    rest = np.where((best < upper) & (a > 0), saving - 2 * a * whole, 0)
    fraction = -(-(rest * rest) // (2 * slope))
    minimum: IntArray = (a * whole - saving) * whole - fraction
    return minimum


def _charge_minimum(window: Window, green: IntArray, stored: IntArray) -> IntArray:
    """Return the floor of min (content dual * efficiency - green dual) x over 0 <= x <= upper.

    The reduced cost has six decimals; its integer and fractional parts are multiplied separately.
    """
    reduced = np.minimum(window.efficiency_ppm * stored - UWH_PER_WH * green, 0)
    whole = reduced // UWH_PER_WH
    upper = window.upper[Column.CHARGE]
    minimum: IntArray = whole * upper + (reduced - whole * UWH_PER_WH) * upper // UWH_PER_WH
    return minimum


def _content_minimum(window: Window, stored: IntArray) -> IntArray:
    """Return the floor of min (next period's dual - this period's dual) * content."""
    reduced = -stored
    reduced[:, :-1] += stored[:, 1:]
    lower, upper = window.lower[Column.CONTENT], window.upper[Column.CONTENT]
    return _per_wh(reduced, np.where(reduced < 0, upper, lower))


def _per_wh(price_pico: IntArray, content_uwh: IntArray) -> IntArray:
    """Return floor(price * content / 10^6), split into Wh and remainder to avoid overflow."""
    whole = content_uwh // UWH_PER_WH
    rest = content_uwh - whole * UWH_PER_WH
    product: IntArray = price_pico * whole + price_pico * rest // UWH_PER_WH
    return product
