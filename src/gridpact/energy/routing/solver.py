"""Loss-minimising routing as a multi-commodity flow MILP, solved with HiGHS.

Floats stay inside this module. Results are integer Wh and pass `fault_of`.
"""

from collections import Counter
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem, install
from gridpact.core.highs import run_solver
from gridpact.core.model.routes import PathQueue, Routing, TradePaths
from gridpact.energy.routing.greedy import route_greedily, route_trade
from gridpact.energy.routing.queue import branch_flows_wh, losses_uwh
from gridpact.energy.routing.validation import fault_of, rank

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import BusTrade
    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.energy.routing.shortest_paths import Ways

SEGMENTS = 8
"""Minimum number of segments in the piecewise-linear approximation of a branch's loss."""
NODES_MAX = 1_000
"""Branch-and-bound node limit; the search usually ends at the root.

Unlike a time limit, a node limit gives the same result on every machine.
"""
NO_BUSBAR = -1
"""Placeholder for the busbar of a de-energised bus."""
COST_MAX = 1000.0
"""Scaled cost of the most expensive segment; it keeps costs far above the 1e-7 tolerance."""


def route_with_least_loss(ways: Ways, trades: Sequence[BusTrade], slot_length_s: int) -> Routing:
    """Reroute the energy that greedy routing delivers so that losses are minimal.

    Branch losses are quadratic in energy. The piecewise-linear approximation is an upper bound that
    is exact at its breakpoints, and one breakpoint is the greedy flow on the branch. The model's
    optimum therefore never loses more than the greedy routing, which is returned if it cannot be
    improved.

    Args:
        trades: the trades of one slot; `made` is each trade's unique number.
        slot_length_s: slot length, > 0.

    Raises:
        InputError: HiGHS is not installed.
    """
    greedy = route_greedily(ways, trades, slot_length_s)
    if not ways.has_rings:
        return greedy  # In a radial network each trade has only one path.
    delivered_wh = _delivered_wh(greedy.queue)
    delivered = [replace(trade, energy_wh=delivered_wh[trade.made]) for trade in trades]
    flowing = [trade for trade in delivered if _crosses_branches(ways, trade)]
    if not flowing:
        return greedy
    greedy_wh = branch_flows_wh(ways.network, trades, greedy.queue)
    flow_wh = _FlowModel(ways, flowing, greedy_wh, slot_length_s).solve()
    if flow_wh is None:
        return greedy
    queue = _decompose_flows(ways, delivered, flow_wh)
    valid = fault_of(ways.network, trades, queue, slot_length_s) is None
    if not valid or _delivered_wh(queue) != delivered_wh:
        return greedy
    loss_uwh, greedy_loss_uwh = (
        losses_uwh(ways.network, trades, candidate, slot_length_s)
        for candidate in (queue, greedy.queue)
    )
    return Routing(queue, greedy.undelivered) if loss_uwh < greedy_loss_uwh else greedy


def _delivered_wh(queue: PathQueue) -> dict[int, int]:
    """Return the delivered energy of each trade, by trade number."""
    return {routed.trade: sum(part.energy_wh for part in routed.paths) for routed in queue.trades}


def _crosses_branches(ways: Ways, trade: BusTrade) -> bool:
    """Return whether a trade's energy has to cross any branch."""
    busbars = ways.network.busbars
    return trade.energy_wh > 0 and busbars[trade.seller_bus] != busbars[trade.buyer_bus]


class _Segment(NamedTuple):
    """One segment of an arc's piecewise-linear loss function."""

    arc: int
    width_wh: int
    cost: int
    """Slope of the segment: the increase of loss coefficient times energy squared, per Wh."""


class _FlowModel:
    """Multi-commodity flow model with one commodity per selling busbar.

    The columns are each commodity's flow on each arc, followed by the loss segments of each arc.
    The rows are flow conservation per commodity and busbar, followed by one row per arc that
    equates the sum of its segments with its total flow.
    """

    def __init__(
        self,
        ways: Ways,
        trades: Sequence[BusTrade],
        greedy_wh: Counter[tuple[str, int]],
        slot_length_s: int,
    ) -> None:
        network = ways.network
        capacities_wh = ways.room_wh(slot_length_s)
        self.arcs = [arc for arc, capacity_wh in enumerate(capacities_wh) if capacity_wh]
        self.arc_count = len(capacities_wh)
        busbars = sorted(set(network.busbars.values()))
        self.busbar_index = {busbar: index for index, busbar in enumerate(busbars)}
        self.ends = [
            (self.busbar_index[begin], self.busbar_index[end])
            for branch in network.branches
            for begin, end in (
                (branch.from_busbar, branch.to_busbar),
                (branch.to_busbar, branch.from_busbar),
            )
        ]
        self.sellers = sorted({network.busbars[trade.seller_bus] for trade in trades})
        self.net_demand_wh = np.zeros((len(self.sellers), len(busbars)))
        for trade in trades:
            seller = network.busbars[trade.seller_bus]
            row = self.net_demand_wh[self.sellers.index(seller)]
            row[self.busbar_index[seller]] -= trade.energy_wh
            row[self.busbar_index[network.busbars[trade.buyer_bus]]] += trade.energy_wh
        total_wh = sum(trade.energy_wh for trade in trades)
        self.segments: list[_Segment] = []
        for arc in self.arcs:
            branch = network.branches[arc // 2]
            end = branch.from_busbar if arc % 2 else branch.to_busbar
            max_wh = min(capacities_wh[arc], total_wh)
            breakpoint_wh = greedy_wh[branch.branch_id, end]
            self.segments += _build_segments(arc, max_wh, breakpoint_wh, branch.loss_ppm_per_mw)

    def solve(self) -> dict[int, list[int]] | None:
        """Return each selling busbar's flow per arc in Wh, or None if there is no solution."""
        highs = load_solver()
        model = highs.Highs()
        for option, value in (
            ("output_flag", False),
            ("threads", 1),
            ("mip_max_nodes", NODES_MAX),
        ):
            model.setOptionValue(option, value)
        model.passModel(self._build_lp(highs))
        run_solver(model)
        solution = model.getSolution()
        if not solution.value_valid:
            return None
        values = np.asarray(solution.col_value, dtype=np.float64)
        sent = np.rint(values[: len(self.sellers) * len(self.arcs)]).astype(np.int64)
        flow_wh = {}
        for seller, row in zip(self.sellers, sent.reshape(len(self.sellers), -1), strict=True):
            all_arcs = np.zeros(self.arc_count, dtype=np.int64)
            all_arcs[self.arcs] = row
            flow_wh[seller] = all_arcs.tolist()
        return flow_wh

    def _build_lp(self, highs: Any) -> Any:
        sellers, arcs, busbars = len(self.sellers), len(self.arcs), len(self.busbar_index)
        first_arc_row = sellers * busbars
        row, column, value = self._entries(first_arc_row)
        columns = sellers * arcs + len(self.segments)
        order = np.lexsort((row, column))
        cost = np.zeros(columns)
        cost[sellers * arcs :] = [segment.cost for segment in self.segments]
        lp = highs.HighsLp()
        lp.num_col_, lp.num_row_ = columns, first_arc_row + arcs
        lp.col_cost_ = cost * (COST_MAX / max(1.0, cost.max()))
        lp.col_lower_ = np.zeros(columns)
        lp.col_upper_ = np.concatenate(
            [np.full(sellers * arcs, np.inf), [segment.width_wh for segment in self.segments]]
        )
        lp.row_lower_ = lp.row_upper_ = np.concatenate([self.net_demand_wh.ravel(), np.zeros(arcs)])
        lp.a_matrix_.format_ = highs.MatrixFormat.kColwise
        kinds = highs.HighsVarType
        lp.integrality_ = [kinds.kInteger] * (sellers * arcs)
        lp.integrality_ += [kinds.kContinuous] * len(self.segments)
        starts = np.searchsorted(column[order], np.arange(columns + 1))
        lp.a_matrix_.start_ = starts.astype(np.int32)
        lp.a_matrix_.index_ = row[order].astype(np.int32)
        lp.a_matrix_.value_ = value[order]
        return lp

    def _entries(self, first_arc_row: int) -> tuple[IntArray, IntArray, FloatArray]:
        """Return the rows, columns and values of the constraint matrix's nonzero entries."""
        arcs, busbars = len(self.arcs), len(self.busbar_index)
        arc_index = {arc: number for number, arc in enumerate(self.arcs)}
        entries: list[tuple[int, int, float]] = []
        for seller in range(len(self.sellers)):
            for number, arc in enumerate(self.arcs):
                begin, end = self.ends[arc]
                column = seller * arcs + number
                entries += [
                    (seller * busbars + begin, column, -1.0),
                    (seller * busbars + end, column, 1.0),
                    (first_arc_row + number, column, 1.0),
                ]
        first = len(self.sellers) * arcs
        for number, segment in enumerate(self.segments):
            entries.append((first_arc_row + arc_index[segment.arc], first + number, -1.0))
        rows, columns, values = zip(*entries, strict=True)
        return np.array(rows), np.array(columns), np.array(values)


def _build_segments(arc: int, max_wh: int, breakpoint_wh: int, loss: int) -> list[_Segment]:
    """Split an arc's flow range into equal segments, with an extra break at `breakpoint_wh`."""
    breakpoints = {max_wh * step // SEGMENTS for step in range(SEGMENTS + 1)} | {breakpoint_wh}
    ends = sorted(breakpoints)
    # b^2 - a^2 = (b - a)(b + a), so the slope between a and b is a + b.
    return [_Segment(arc, high - low, loss * (low + high)) for low, high in pairwise(ends)]


def load_solver() -> Any:
    """Import and return the HiGHS module.

    Raises:
        InputError: it is not installed.
    """
    try:
        import highspy
    except ImportError as error:
        message = f"needs highspy; {install('agents')}, or use greedy routing"
        raise InputError([Problem("routing with the least loss", message)]) from error
    return highspy


def _decompose_flows(
    ways: Ways, trades: Sequence[BusTrade], flow_wh: dict[int, list[int]]
) -> PathQueue:
    """Decompose each seller's flow into the paths of its trades.

    Subtracting a path leaves a flow that still supplies the other buyers, so an integer flow
    decomposes without a remainder.
    """
    network = ways.network
    branches = {branch.branch_id: branch for branch in network.branches}
    saturated = {
        seller: frozenset(arc for arc, arc_wh in enumerate(residual_wh) if not arc_wh)
        for seller, residual_wh in flow_wh.items()
    }
    routed = []
    for trade in sorted(trades, key=lambda trade: trade.made):
        seller = network.busbars.get(trade.seller_bus, NO_BUSBAR)
        residual_wh = flow_wh.get(seller, [])
        parts, _, saturated[seller] = route_trade(
            ways, trade, residual_wh, saturated.get(seller, frozenset())
        )
        routed.append(TradePaths(trade.made, sorted(parts, key=lambda part: rank(branches, part))))
    return PathQueue(routed)
