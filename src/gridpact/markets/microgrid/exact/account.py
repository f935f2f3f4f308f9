"""What a solution costs each microgrid, and how far from the best it can be at most."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.markets.microgrid.exact.bound import lower_bounds_pico
from gridpact.markets.microgrid.exact.plan import cost_terms, exact_sums
from gridpact.markets.microgrid.exact.window import Window

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

PPB = 10**9


@dataclass(frozen=True, slots=True, eq=False)
class Solution:
    """A feasible plan of a window and duals for its bound, as whole numbers."""

    plan: IntArray
    """(columns, M, T)"""
    duals: IntArray
    """(rows, M, T)"""
    balance: IntArray
    """(T,)"""


@dataclass(frozen=True, slots=True)
class Account:
    """What a plan costs and how far from the best it can be, per microgrid in pico."""

    costs: list[int]
    first_costs: list[int]
    """In the first period."""
    turnovers: list[int]
    """Sums of all cost terms without signs. What a gap is relative to: unlike the cost they cannot
    be near zero because sales and expenses cancel. Turbine costs count once, linear and quadratic
    part together."""
    bounds: list[int]

    @property
    def gap_ppb(self) -> int:
        """Of all together: cost above the bound relative to gross turnover, rounded up."""
        gap, turnover = sum(self.costs) - sum(self.bounds), sum(self.turnovers)
        return -(-gap * PPB // max(turnover, 1))


def account_of(window: Window, solution: Solution) -> Account:
    """Costs, turnover and bounds of a feasible plan with duals within `dual_limit`."""
    terms = cost_terms(window, solution.plan)
    return Account(
        costs=exact_sums(terms),
        first_costs=exact_sums(terms[:, :, :1]),
        turnovers=exact_sums(np.abs(terms)),
        bounds=lower_bounds_pico(window, solution.duals, solution.balance),
    )
