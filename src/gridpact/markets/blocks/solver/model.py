"""LP relaxation of a day's clearing, in which blocks may be accepted partially."""

from collections import defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem, install
from gridpact.core.highs import run_solver
from gridpact.core.model import Side
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, WH_PER_KWH

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.quantize import FloatArray
    from gridpact.markets.blocks.clearing import Day


class Relaxation(NamedTuple):
    """Optimal solution of the LP relaxation."""

    gain_nano: float
    shares: FloatArray
    """Accepted fraction of each placement, from 0 to 1."""
    prices_micro_per_kwh: list[int]
    """Rounded dual price of each slot."""


class Programme:
    """LP model of a day, in which placements can be fixed for branching.

    There is one column per placement of a block, and one per merit-order step that blocks can
    reach. There is one balance row per slot, and one row per block that allows at most one
    placement, and only with its parent.

    Raises:
        InputError: HiGHS is not installed.
    """

    def __init__(self, day: Day) -> None:
        highspy = load_solver()
        self._optimal = highspy.HighsModelStatus.kOptimal
        self.firsts = [0, *accumulate(block.later_slots + 1 for block in day.blocks)]
        """Index of each block's first placement column, followed by the number of placements."""
        self._slots = len(day.slots)
        self._base_nano = 0
        """Welfare when all step variables are 0; the constant term of the objective."""
        self._fixed: list[int] = []
        self._model = highspy.Highs()
        for option, value in (("output_flag", False), ("threads", 1), ("solver", "simplex")):
            self._model.setOptionValue(option, value)
        self._model.passModel(self._programme(highspy, day))

    def _programme(self, highspy: Any, day: Day) -> Any:
        entries: list[tuple[int, int, float]] = []
        """(column, row, value)"""
        costs, widths = [], []
        taken_wh, given_wh = [0] * self._slots, [0] * self._slots
        placements = [
            (index, later)
            for index, block in enumerate(day.blocks)
            for later in range(block.later_slots + 1)
        ]
        children: dict[int | None, list[int]] = defaultdict(list)
        for index, block in enumerate(day.blocks):
            children[block.parent].append(index)
        for column, (index, later) in enumerate(placements):
            block = day.blocks[index]
            worth_nano = block.limit_nano if block.side == Side.BID else -block.limit_nano
            costs.append(-worth_nano / NANO_PER_CURRENCY)
            widths.append(1.0)
            for slot, wh in enumerate(block.taken_wh, block.first + later):
                taken_wh[slot] += max(0, wh)
                given_wh[slot] += max(0, -wh)
                entries.append((column, slot, -wh / WH_PER_KWH))
            entries.append((column, self._slots + index, 1.0))
            entries += [(column, self._slots + child, -1.0) for child in children[index]]
        balance_kwh = []
        for slot, ladder in enumerate(day.slots):
            low = max(0, ladder.bids_wh - given_wh[slot])
            high = min(ladder.heights_wh[-1], ladder.bids_wh + taken_wh[slot])
            point = ladder.at(low - ladder.bids_wh)
            self._base_nano += 0 if point is None else point.gain_nano
            balance_kwh.append((ladder.bids_wh - low) / WH_PER_KWH)
            for step, price in enumerate(ladder.prices):
                begin, end = ladder.heights_wh[step : step + 2]
                width_wh = min(end, high) - max(begin, low)
                if width_wh > 0:
                    entries.append((len(costs), slot, 1.0))
                    costs.append(price / MICRO_PER_CURRENCY)
                    widths.append(width_wh / WH_PER_KWH)
        programme = highspy.HighsLp()
        programme.num_col_, programme.num_row_ = len(costs), self._slots + len(day.blocks)
        programme.col_cost_ = np.array(costs)
        programme.col_lower_, programme.col_upper_ = np.zeros(len(costs)), np.array(widths)
        once = [float(block.parent is None) for block in day.blocks]
        programme.row_lower_ = np.array([*balance_kwh, *(-np.inf for _ in once)])
        programme.row_upper_ = np.array([*balance_kwh, *once])
        columns, rows, values = zip(*sorted(entries), strict=True)
        programme.a_matrix_.format_ = highspy.MatrixFormat.kColwise
        starts = np.searchsorted(columns, np.arange(len(costs) + 1))
        programme.a_matrix_.start_ = starts.astype(np.int32)
        programme.a_matrix_.index_ = np.array(rows, np.int32)
        programme.a_matrix_.value_ = np.array(values)
        return programme

    def solve(self, fixed: Mapping[int, int]) -> Relaxation | None:
        """Solve with some placements fixed at 0 or 1; return None if there is no optimum."""
        for column in self._fixed:
            self._model.changeColBounds(column, 0.0, 1.0)
        for column, share in fixed.items():
            self._model.changeColBounds(column, float(share), float(share))
        self._fixed = list(fixed)
        run_solver(self._model)
        if self._model.getModelStatus() != self._optimal:
            return None
        solution = self._model.getSolution()
        cost = self._model.getInfo().objective_function_value
        prices = np.rint(np.array(solution.row_dual[: self._slots]) * MICRO_PER_CURRENCY)
        return Relaxation(
            self._base_nano - cost * NANO_PER_CURRENCY,
            np.array(solution.col_value[: self.firsts[-1]]),
            [int(price) for price in prices],
        )


def load_solver() -> Any:
    """Return HiGHS.

    Raises:
        InputError: it is not installed.
    """
    try:
        import highspy
    except ImportError as error:
        message = f"needs highspy; {install('agents')}"
        raise InputError([Problem("choosing among blocks", message)]) from error
    return highspy
