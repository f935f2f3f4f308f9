"""Exact feasibility check and cost of a plan.

A plan is an int64 array (columns, microgrids, periods) in the order of `Column`. The module
`reference` has a scalar implementation of the same checks.
"""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.core.units import UWH_PER_WH
from gridpact.markets.microgrid.exact.verdicts import ClearingVerdict
from gridpact.markets.microgrid.exact.window import Window

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

LOW_BITS = 2**32 - 1


def check_feasibility(window: Window, plan: IntArray) -> ClearingVerdict:
    """Return the first constraint that a plan violates, or `ACCEPTED`.

    Bounds are checked first, because the other sums stay below 2^63 only within them.

    Source: [AEPS22], eqs. (8)-(12).
    """
    if ((plan < window.lower) | (plan > window.upper)).any():
        return ClearingVerdict.LIMIT_BROKEN
    used = plan[Column.GREEN_DEMANDED] + plan[Column.GREEN_OTHER]
    given = plan[Column.EXPORT] + plan[Column.CURTAIL] + plan[Column.SELL] + plan[Column.CHARGE]
    taken = window.renewable_wh + plan[Column.DISCHARGE] + plan[Column.PURCHASE]
    if (used + given != taken).any():
        return ClearingVerdict.GREEN_UNBALANCED
    if (used + plan[Column.TURBINE] + plan[Column.BUY] != window.load_wh).any():
        return ClearingVerdict.POWER_UNBALANCED
    if (plan[Column.CONTENT] != _content_before(window, plan) + _content_gain(window, plan)).any():
        return ClearingVerdict.STORAGE_WRONG
    if (plan[Column.SELL].sum(axis=0) != plan[Column.PURCHASE].sum(axis=0)).any():
        return ClearingVerdict.TRADE_UNBALANCED
    return ClearingVerdict.ACCEPTED


def _content_before(window: Window, plan: IntArray) -> IntArray:
    """Return each storage's content at the start of each period, shape (M, T)."""
    start = window.content_start_uwh[:, np.newaxis]
    return np.concatenate([start, plan[Column.CONTENT, :, :-1]], axis=1)


def _content_gain(window: Window, plan: IntArray) -> IntArray:
    """Return each storage's change of content per period in micro-Wh, shape (M, T)."""
    whole = plan[Column.MISSING] - plan[Column.DISCHARGE]
    gain: IntArray = window.efficiency_ppm * plan[Column.CHARGE] + UWH_PER_WH * whole
    return gain


def cost_terms(window: Window, plan: IntArray) -> IntArray:
    """Return a plan's cost terms in pico-currency, shape (7, M, T).

    The terms are green shortage, turbine, grid import, export, sales fee, purchase fee and missing
    final storage content. Each is at most 2^59 in magnitude for a plan within its limits.

    Source: [AEPS22], eqs. (1)-(6).
    """
    terms = np.empty((7, *plan.shape[1:]), np.int64)
    turbine = plan[Column.TURBINE]
    marginal = window.turbine_linear_pico + window.turbine_quadratic_pico * turbine
    short = window.green_demand_wh - plan[Column.GREEN_DEMANDED]
    np.multiply(short, window.shortage_pico, out=terms[0])
    # The lowest steps are shed first, and they cost less than the first step.
    for energy, pico in zip(window.step_wh[::-1], window.step_pico[::-1], strict=True):
        part = np.minimum(short, energy)
        terms[0] -= part * (window.shortage_pico - pico)
        short -= part
    np.multiply(turbine, marginal, out=terms[1])
    np.multiply(plan[Column.BUY], window.retail_pico, out=terms[2])
    np.multiply(plan[Column.EXPORT], -window.feed_in_pico, out=terms[3])
    np.multiply(plan[Column.SELL : Column.PURCHASE + 1], window.fee_pico, out=terms[4:6])
    np.multiply(plan[Column.MISSING], window.end_pico, out=terms[6])
    return terms


def exact_sums(terms: IntArray) -> list[int]:
    """Sum an int64 array of shape (any, M, any) by microgrid, without overflow.

    Upper and lower 32 bits are summed separately, so up to 2^31 terms cannot wrap.
    """
    high = (terms >> 32).sum(axis=(0, 2)).tolist()
    low = (terms & LOW_BITS).sum(axis=(0, 2)).tolist()
    return [(upper << 32) + lower for upper, lower in zip(high, low, strict=True)]
