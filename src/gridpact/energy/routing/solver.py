"""Paths that lose least: a flow of many sellers at once, as a programme for HiGHS.

Floats live here. What leaves is whole Wh that `fault_of` finds sound.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from gridpact.core.errors import InputError, Problem, install
from gridpact.core.model.routes import PathQueue, Routing, TradePaths
from gridpact.energy.routing.greedy import route_greedily, take_ways
from gridpact.energy.routing.queue import carried_wh, losses_uwh
from gridpact.energy.routing.validation import fault_of, rank

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import BusTrade
    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.energy.routing.shortest_paths import Ways

PIECES = 8
"""Straight pieces by which the square of a branch's energy is replaced, at least."""
NODES_MAX = 1_000
"""Of the search for whole Wh, which usually ends in the first. A limit in nodes, not in time: the
same on every machine."""
NOWHERE = -1
"""Instead of the busbar of a bus without supply."""
COST_MAX = 1000.0
"""Of the dearest piece; the others in proportion, far above the solver's 1e-7."""


def route_with_least_loss(ways: Ways, trades: Sequence[BusTrade], slot_length_s: int) -> Routing:
    """Route what greedy routing delivers of each trade so that as little as possible is lost.

    The loss of a branch grows by the square of its energy. Straight pieces lie above the square
    and meet it at their ends; one end is what greedy routing puts on the branch. So the best flow
    of the programme loses no more than the greedy one, which is returned when none is better.

    Args:
        trades: of one slot; `made` is their number, which is unique.
        slot_length_s: > 0.
    Raises:
        InputError: HiGHS is not installed.
    """
    greedy = route_greedily(ways, trades, slot_length_s)
    if not ways.has_rings:
        return greedy  # what is delivered has no other way
    got_wh = _delivered_wh(greedy.queue)
    delivered = [replace(trade, energy_wh=got_wh[trade.made]) for trade in trades]
    moving = [trade for trade in delivered if _moves(ways, trade)]
    if not moving:
        return greedy
    carried = carried_wh(ways.network, trades, greedy.queue)
    flow_wh = _Programme(ways, moving, carried, slot_length_s).solve()
    if flow_wh is None:
        return greedy
    queue = _queue(ways, delivered, flow_wh)
    sound = fault_of(ways.network, trades, queue, slot_length_s) is None
    if not sound or _delivered_wh(queue) != got_wh:
        return greedy
    lost, lost_greedily = (
        losses_uwh(ways.network, trades, one, slot_length_s) for one in (queue, greedy.queue)
    )
    return Routing(queue, greedy.undelivered) if lost < lost_greedily else greedy


def _delivered_wh(queue: PathQueue) -> dict[int, int]:
    """Return what arrives of each trade, by number."""
    return {each.trade: sum(part.energy_wh for part in each.paths) for each in queue.trades}


def _moves(ways: Ways, trade: BusTrade) -> bool:
    """Tell whether a trade's energy has to go over branches."""
    busbars = ways.network.busbars
    return trade.energy_wh > 0 and busbars[trade.seller_bus] != busbars[trade.buyer_bus]


class _Piece(NamedTuple):
    """A part of an arc's energy with one loss for each Wh."""

    arc: int
    width_wh: int
    cost: int
    """Rise of loss times energy squared, for each Wh."""


class _Programme:
    """Columns: what each seller's busbar sends over each arc, then the pieces of each arc.

    Rows: what each busbar keeps of each seller's energy, then for each arc that its pieces add up
    to what all sellers send over it.
    """

    def __init__(
        self,
        ways: Ways,
        trades: Sequence[BusTrade],
        greedy_wh: Counter[tuple[str, int]],
        slot_length_s: int,
    ) -> None:
        network = ways.network
        room_wh = ways.room_wh(slot_length_s)
        self.arcs = [arc for arc, room in enumerate(room_wh) if room]
        self.arc_count = len(room_wh)
        places = sorted(set(network.busbars.values()))
        self.busbar_place = {busbar: place for place, busbar in enumerate(places)}
        self.ends = [
            (self.busbar_place[begin], self.busbar_place[end])
            for branch in network.branches
            for begin, end in (
                (branch.from_busbar, branch.to_busbar),
                (branch.to_busbar, branch.from_busbar),
            )
        ]
        self.sellers = sorted({network.busbars[trade.seller_bus] for trade in trades})
        self.kept_wh = np.zeros((len(self.sellers), len(places)))
        for trade in trades:
            seller = network.busbars[trade.seller_bus]
            row = self.kept_wh[self.sellers.index(seller)]
            row[self.busbar_place[seller]] -= trade.energy_wh
            row[self.busbar_place[network.busbars[trade.buyer_bus]]] += trade.energy_wh
        total_wh = sum(trade.energy_wh for trade in trades)
        self.pieces: list[_Piece] = []
        for arc in self.arcs:
            branch = network.branches[arc // 2]
            end = branch.from_busbar if arc % 2 else branch.to_busbar
            most_wh = min(room_wh[arc], total_wh)
            corner_wh = greedy_wh[branch.branch_id, end]
            self.pieces += _pieces(arc, most_wh, corner_wh, branch.loss_ppm_per_mw)

    def solve(self) -> dict[int, list[int]] | None:
        """Return by seller's busbar the Wh that it sends over each arc; None when none is found."""
        highs = load_solver()
        model = highs.Highs()
        for option, value in (
            ("output_flag", False),
            ("threads", 1),
            ("mip_max_nodes", NODES_MAX),
        ):
            model.setOptionValue(option, value)
        model.passModel(self._model(highs))
        model.run()
        solution = model.getSolution()
        if not solution.value_valid:
            return None
        values = np.asarray(solution.col_value, dtype=np.float64)
        sent = np.rint(values[: len(self.sellers) * len(self.arcs)]).astype(np.int64)
        flow_wh = {}
        for seller, row in zip(self.sellers, sent.reshape(len(self.sellers), -1), strict=True):
            whole = np.zeros(self.arc_count, dtype=np.int64)
            whole[self.arcs] = row
            flow_wh[seller] = whole.tolist()
        return flow_wh

    def _model(self, highs: Any) -> Any:
        sellers, arcs, busbars = len(self.sellers), len(self.arcs), len(self.busbar_place)
        sums = sellers * busbars
        """First row of the arcs."""
        row, column, value = self._entries(sums)
        columns = sellers * arcs + len(self.pieces)
        order = np.lexsort((row, column))
        cost = np.zeros(columns)
        cost[sellers * arcs :] = [piece.cost for piece in self.pieces]
        programme = highs.HighsLp()
        programme.num_col_, programme.num_row_ = columns, sums + arcs
        programme.col_cost_ = cost * (COST_MAX / max(1.0, cost.max()))
        programme.col_lower_ = np.zeros(columns)
        programme.col_upper_ = np.concatenate(
            [np.full(sellers * arcs, np.inf), [piece.width_wh for piece in self.pieces]]
        )
        programme.row_lower_ = programme.row_upper_ = np.concatenate(
            [self.kept_wh.ravel(), np.zeros(arcs)]
        )
        programme.a_matrix_.format_ = highs.MatrixFormat.kColwise
        kinds = highs.HighsVarType
        programme.integrality_ = [kinds.kInteger] * (sellers * arcs)
        programme.integrality_ += [kinds.kContinuous] * len(self.pieces)
        starts = np.searchsorted(column[order], np.arange(columns + 1))
        programme.a_matrix_.start_ = starts.astype(np.int32)
        programme.a_matrix_.index_ = row[order].astype(np.int32)
        programme.a_matrix_.value_ = value[order]
        return programme

    def _entries(self, sums: int) -> tuple[IntArray, IntArray, FloatArray]:
        """Return row, column and value of everything in the matrix that is not 0."""
        arcs, busbars = len(self.arcs), len(self.busbar_place)
        place = {arc: number for number, arc in enumerate(self.arcs)}
        entries: list[tuple[int, int, float]] = []
        for seller in range(len(self.sellers)):
            for number, arc in enumerate(self.arcs):
                begin, end = self.ends[arc]
                column = seller * arcs + number
                entries += [
                    (seller * busbars + begin, column, -1.0),
                    (seller * busbars + end, column, 1.0),
                    (sums + number, column, 1.0),
                ]
        first = len(self.sellers) * arcs
        for number, piece in enumerate(self.pieces):
            entries.append((sums + place[piece.arc], first + number, -1.0))
        rows, columns, values = zip(*entries, strict=True)
        return np.array(rows), np.array(columns), np.array(values)


def _pieces(arc: int, most_wh: int, corner_wh: int, loss: int) -> list[_Piece]:
    """Cut an arc's energy at even steps and at `corner_wh`."""
    corners = {most_wh * step // PIECES for step in range(PIECES + 1)} | {corner_wh}
    ends = sorted(corners)
    # From a to b the square rises by (b - a)(b + a).
    return [_Piece(arc, high - low, loss * (low + high)) for low, high in pairwise(ends)]


def load_solver() -> Any:
    """Return HiGHS.

    Raises:
        InputError: it is not installed.
    """
    try:
        import highspy
    except ImportError as error:
        message = f"needs highspy; {install('agents')}, or take the greedy paths"
        raise InputError([Problem("routing with the least loss", message)]) from error
    return highspy


def _queue(ways: Ways, trades: Sequence[BusTrade], flow_wh: dict[int, list[int]]) -> PathQueue:
    """Take the flows of sellers apart into the paths of their trades.

    Each path leaves a flow that still feeds the other buyers, so whole Wh come apart without a
    rest.
    """
    network = ways.network
    branches = {branch.branch_id: branch for branch in network.branches}
    full = {
        seller: frozenset(arc for arc, room in enumerate(rooms) if not room)
        for seller, rooms in flow_wh.items()
    }
    routed = []
    for trade in sorted(trades, key=lambda each: each.made):
        seller = network.busbars.get(trade.seller_bus, NOWHERE)
        rooms = flow_wh.get(seller, [])
        parts, _, full[seller] = take_ways(ways, trade, rooms, full.get(seller, frozenset()))
        routed.append(TradePaths(trade.made, sorted(parts, key=lambda one: rank(branches, one))))
    return PathQueue(routed)
