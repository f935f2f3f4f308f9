"""Each microgrid's cost in a solution, and the solution's duality gap."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import PPB
from gridpact.markets.microgrid.exact.bound import lower_bounds_pico
from gridpact.markets.microgrid.exact.plan import cost_terms, exact_sums
from gridpact.markets.microgrid.exact.window import Window

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray


@dataclass(frozen=True, slots=True, eq=False)
class Solution:
    """A feasible plan of a window and the duals of its lower bound, as integers."""

    plan: IntArray
    """Values of all variables, shape (columns, microgrids, periods)."""
    duals: IntArray
    """Dual values of the equations, shape (rows, microgrids, periods)."""
    balance: IntArray
    """Dual value of each period's trade balance, shape (periods,)."""


@dataclass(frozen=True, slots=True)
class Account:
    """Costs and lower bounds of a plan, per microgrid in pico."""

    costs: list[int]
    first_costs: list[int]
    """Costs of the first period."""
    turnovers: list[int]
    """Sums of the absolute cost terms, to which the gap is relative.

    Unlike costs, they do not approach zero when sales and expenses cancel. The linear and quadratic
    turbine costs count as one term.
    """
    bounds: list[int]

    @property
    def gap_ppb(self) -> int:
        """Total duality gap relative to gross turnover, in parts per billion, rounded up."""
        gap, turnover = sum(self.costs) - sum(self.bounds), sum(self.turnovers)
        return -(-gap * PPB // max(turnover, 1))


def account_of(window: Window, solution: Solution) -> Account:
    """Return costs, turnovers and bounds of a feasible plan with duals within `dual_limit`."""
    terms = cost_terms(window, solution.plan)
    return Account(
        costs=exact_sums(terms),
        first_costs=exact_sums(terms[:, :, :1]),
        turnovers=exact_sums(np.abs(terms)),
        bounds=lower_bounds_pico(window, solution.duals, solution.balance),
    )
