"""Greedy balancing of one period's net trades, at the lowest marginal cost."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from gridpact.markets.microgrid.exact.dispatch import DispatchProblem

STEPS_PER_MICROGRID = 64
"""Steps per microgrid in which a large imbalance is removed; smaller ones move by single Wh."""
EXCHANGES_PER_MICROGRID = 16
"""Maximum number of cost-reducing 1 Wh exchanges after balancing, per microgrid."""


@dataclass(slots=True)
class Trade:
    """Net sales of each microgrid in one period; negative for purchases."""

    at: list[DispatchProblem]
    green: list[int]
    """Green energy of each microgrid before trade, in Wh."""
    sold: list[int]
    fee_pico: int

    def balance(self, lows: Sequence[int], highs: Sequence[int]) -> bool:
        """Adjust `sold` within its bounds until it sums to zero; return False if impossible.

        Each step goes to the microgrid with the lowest marginal cost, the first one in a tie.
        Single Wh are then exchanged while that lowers the total cost.
        """
        while excess := sum(self.sold):
            step = max(1, abs(excess) // (STEPS_PER_MICROGRID * len(self.at)))
            if not self._move_all(step if excess < 0 else -step, abs(excess) // step, lows, highs):
                return False
        self._exchange(lows, highs)
        return True

    def _move_all(self, step: int, moves: int, lows: Sequence[int], highs: Sequence[int]) -> bool:
        """Add `step` Wh to the cheapest microgrid's sales, `moves` times; False at the bounds."""
        count = range(len(self.at))
        costs = [self._cost(i, step, lows, highs) for i in count]
        for _ in range(moves):
            i = min(count, key=lambda i: _order(costs[i]))
            if costs[i] is None:
                return False
            self.sold[i] += step
            costs[i] = self._cost(i, step, lows, highs)
        return True

    def _exchange(self, lows: Sequence[int], highs: Sequence[int]) -> None:
        """Shift single Wh of sales between microgrids while that lowers the total cost."""
        count = range(len(self.at))
        more = [self._cost(i, 1, lows, highs) for i in count]
        less = [self._cost(i, -1, lows, highs) for i in count]
        for _ in range(EXCHANGES_PER_MICROGRID * len(self.at)):
            seller = min(count, key=lambda i: _order(more[i]))
            buyer = min(count, key=lambda i: _order(less[i]))
            up, down = more[seller], less[buyer]
            if up is None or down is None or up + down >= 0:
                return
            self.sold[seller] += 1
            self.sold[buyer] -= 1
            for i in (seller, buyer):
                more[i], less[i] = self._cost(i, 1, lows, highs), self._cost(i, -1, lows, highs)

    def _cost(self, i: int, step: int, lows: Sequence[int], highs: Sequence[int]) -> int | None:
        """Return microgrid `i`'s cost in pico of selling `step` Wh more; None beyond its limits."""
        now = self.sold[i]
        then = now + step
        if not lows[i] <= then <= highs[i]:
            return None
        problem, have = self.at[i], self.green[i]
        fees = self.fee_pico * (abs(then) - abs(now))
        return problem.cost(have - then) - problem.cost(have - now) + fees


def _order(cost: int | None) -> tuple[bool, int]:
    """Return a sort key that puts low costs first and infeasible moves last."""
    return (cost is None, cost or 0)
