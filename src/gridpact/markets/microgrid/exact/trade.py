"""Greedy balancing of each period's net trades, at the lowest marginal cost."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import INT64_MAX
from gridpact.markets.microgrid.exact.dispatch import DispatchProblem

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

STEPS_PER_MICROGRID = 64
"""Steps per microgrid in which a large imbalance is removed; smaller ones move by single Wh."""
EXCHANGES_PER_MICROGRID = 16
"""Maximum number of cost-reducing 1 Wh exchanges after balancing, per microgrid."""
_INFEASIBLE = INT64_MAX
"""Cost of a move beyond a microgrid's limits."""


@dataclass(slots=True, eq=False)
class Trade:
    """Net sales, shape (microgrids, periods); negative for purchases. Periods are independent."""

    problem: DispatchProblem
    green: IntArray
    """Green energy before trade, in Wh."""
    sold: IntArray
    lows: IntArray
    highs: IntArray
    """Upper bounds of `sold`; `lows` has the lower ones."""
    fee_pico: int

    def balance(self) -> bool:
        """Adjust `sold` until each period sums to zero; return False if its bounds prevent that.

        Each step goes to the microgrid with the lowest marginal cost, the first one in a tie.
        Single Wh are then exchanged while that lowers the total cost.
        """
        while (excess := self.sold.sum(axis=0)).any():
            size = np.maximum(1, abs(excess) // (STEPS_PER_MICROGRID * len(self.sold)))
            moves = abs(excess) // size
            for move in range(int(moves.max())):
                step = np.where(move < moves, -np.sign(excess) * size, 0)
                costs = self._cost(step)
                if (costs.min(axis=0) == _INFEASIBLE).any():
                    return False
                self._move_cheapest(costs, step)
        self._exchange()
        return True

    def _exchange(self) -> None:
        """Shift single Wh of sales between microgrids while that lowers the total cost."""
        for _ in range(EXCHANGES_PER_MICROGRID * len(self.sold)):
            more = self._cost(1)
            less = self._cost(-1)
            # This is false if either move is infeasible, whereas their sum could overflow.
            step = np.where(more.min(axis=0) < -less.min(axis=0), 1, 0)
            if not step.any():
                return
            self._move_cheapest(more, step)
            self._move_cheapest(less, -step)

    def _move_cheapest(self, costs: IntArray, step: IntArray) -> None:
        """Add each period's step to the sales of its cheapest microgrid."""
        self.sold[costs.argmin(axis=0), np.arange(len(step))] += step

    def _cost(self, step: IntArray | int) -> IntArray:
        """Return each microgrid's cost in pico of selling `step` Wh more."""
        now = self.sold
        then = (now + step).clip(self.lows, self.highs)
        fees = self.fee_pico * (abs(then) - abs(now))
        before, after = self.problem.cost(self.green - np.array([now, then]))
        return np.where(then == now + step, after - before + fees, _INFEASIBLE)
