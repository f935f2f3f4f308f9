"""Repair of a rounded plan into an exactly feasible integer plan.

The storage contents and net trades follow the rough plan, adjusted to feasible integer Wh. The
module `dispatch` then sets all other variables at minimum cost.
"""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.microgrids import Column
from gridpact.core.units import UWH_PER_WH
from gridpact.markets.microgrid.exact.dispatch import build_dispatch_problem
from gridpact.markets.microgrid.exact.plan import check_feasibility
from gridpact.markets.microgrid.exact.trade import Trade
from gridpact.markets.microgrid.exact.verdicts import ClearingVerdict
from gridpact.markets.microgrid.exact.window import Window

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray


def repair(window: Window, rough: IntArray) -> IntArray | None:
    """Return an exactly feasible plan near `rough`, shape (columns, M, T), or None.

    Contents and trades follow `rough` to about one Wh, so the cost rises little; the certificate
    bounds the increase. Repair always succeeds without trade, and with trade if the rough trades
    nearly balance. The result is the same on every machine.
    """
    rough = rough.clip(window.lower, window.upper)
    plan = np.zeros_like(rough)
    has_storage = window.upper[Column.CONTENT].any(axis=1)
    for microgrid in np.flatnonzero(has_storage).tolist():
        _follow_content(window, rough, plan, microgrid)
    if not _settle_trade(window, rough, plan):
        return None
    return plan if check_feasibility(window, plan) is ClearingVerdict.ACCEPTED else None


def _follow_content(window: Window, rough: IntArray, plan: IntArray, microgrid: int) -> None:
    """Set one storage's charge, discharge and content, with integer Wh of charge and discharge.

    The content is unchanged while it is within one Wh of the rough content. Otherwise it moves to
    the rough content or up to one Wh above, so that the final requirement is not missed by a
    fraction. No period both charges and discharges.
    """
    efficiency = int(window.efficiency_ppm[microgrid, 0])
    content = int(window.content_start_uwh[microgrid])
    lows = window.lower[Column.CONTENT, microgrid].tolist()
    highs = window.upper[Column.CONTENT, microgrid].tolist()
    targets = rough[Column.CONTENT, microgrid].tolist()
    charge_max = np.minimum(
        window.upper[Column.CHARGE, microgrid],
        window.renewable_wh[microgrid] + rough[Column.PURCHASE, microgrid],
    ).tolist()
    discharge_max = window.upper[Column.DISCHARGE, microgrid].tolist()
    missing_rough = rough[Column.MISSING, microgrid].tolist()
    for period, (low, high, target) in enumerate(zip(lows, highs, targets, strict=True)):
        missing = missing_rough[period]
        need = target - content - UWH_PER_WH * missing
        charge = discharge = 0
        if need >= UWH_PER_WH or content + UWH_PER_WH * missing < low:
            charge = min(-(-need // efficiency), charge_max[period], (high - content) // efficiency)
        elif need <= -UWH_PER_WH:
            discharge = min(-need // UWH_PER_WH, discharge_max[period])
        content += efficiency * charge - UWH_PER_WH * discharge
        # Use the fewest integer Wh of slack that satisfy the final content requirement.
        missing = max(0, -(-(low - content) // UWH_PER_WH))
        content += UWH_PER_WH * missing
        plan[Column.CHARGE, microgrid, period] = charge
        plan[Column.DISCHARGE, microgrid, period] = discharge
        plan[Column.MISSING, microgrid, period] = missing
        plan[Column.CONTENT, microgrid, period] = content


def _settle_trade(window: Window, rough: IntArray, plan: IntArray) -> bool:
    """Balance each period's trades, then dispatch each microgrid; return False if infeasible."""
    problem = build_dispatch_problem(window)
    green = window.renewable_wh + plan[Column.DISCHARGE] - plan[Column.CHARGE]
    lows = np.maximum(-window.upper[Column.PURCHASE], green - problem.most)
    highs = np.minimum(window.upper[Column.SELL], green)
    if (lows > highs).any():
        return False
    # A trader trades the energy that its rough dispatch leaves, so that rounding changes the trade
    # and not a variable at its bound. Other microgrids start with no trade.
    wanted = np.where(rough[Column.SELL] != rough[Column.PURCHASE], green - _uses(rough), 0)
    trade = Trade(problem, green, wanted.clip(lows, highs), lows, highs, window.fee_pico)
    if not trade.balance():
        return False
    use = problem.use(green - trade.sold)
    plan[Column.SELL] = np.maximum(trade.sold, 0)
    plan[Column.PURCHASE] = np.maximum(-trade.sold, 0)
    plan[Column.BUY] = use.buy
    plan[Column.TURBINE] = use.turbine
    plan[Column.EXPORT] = use.export
    plan[Column.CURTAIL] = use.curtail
    plan[Column.GREEN_DEMANDED] = use.green_demanded
    plan[Column.GREEN_OTHER] = use.green_other
    return True


def _uses(rough: IntArray) -> IntArray:
    """Return the green energy that each microgrid uses, exports or curtails, shape (M, T)."""
    own: IntArray = rough[Column.GREEN_DEMANDED] + rough[Column.GREEN_OTHER]
    own += rough[Column.EXPORT] + rough[Column.CURTAIL]
    return own
