"""Branch and bound on the LP relaxation, to find the blocks that maximise welfare.

The relaxation may accept blocks partially and at a loss, so it is an upper bound on welfare. The
exact `clear_day` decides whether a selection has prices at which no accepted block loses.
"""

from heapq import heappop, heappush
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InvariantError
from gridpact.core.model import Verdict
from gridpact.markets.blocks.clearing import Block, Choice, Day, DayClearing, clear_day
from gridpact.markets.blocks.solver.model import Programme
from gridpact.markets.blocks.terms import AcceptedBlock

if TYPE_CHECKING:
    from gridpact.markets.blocks.solver.model import Relaxation

SHARES_MAX = 300_000
"""Search budget: placement variables per LP times the number of LPs solved.

It replaces a time limit, so that the result is the same on every machine.
"""
EXACT_NANO = 1_000
"""Optimality tolerance, a millionth of a currency unit, because the LP is solved in floats."""
HALF = 0.5
INTEGRALITY_TOLERANCE = 1e-6
"""A block's accepted fraction counts as integral if it is within this distance of 0 or 1."""


def choose_blocks(day: Day, shares_max: int = SHARES_MAX) -> Choice:
    """Return the selection with the highest welfare, or the best found within the budget.

    Raises:
        InputError: there are blocks, and HiGHS is not installed.
    """
    best = clear_day(day, [])
    if isinstance(best, Verdict):
        raise InvariantError(f"the result without blocks was rejected: {best.name}")
    if not day.blocks:
        return Choice([], best, 0)
    accepted: list[AcceptedBlock] = []
    programme = Programme(day)
    open_nodes: list[tuple[float, int, dict[int, int]]] = [(-float("inf"), 0, {})]
    """Heap of open nodes: (negated upper bound, tie-break number, fixed placements)."""
    solves_left = max(1, shares_max // programme.firsts[-1])
    while open_nodes and solves_left and -open_nodes[0][0] > best.gain_nano + EXACT_NANO:
        _, _, fixed = heappop(open_nodes)
        relaxed = programme.solve(fixed)
        solves_left -= 1
        if relaxed is None:
            continue
        candidate, cleared = _repair_selection(day, relaxed, _round_relaxation(programme, relaxed))
        if cleared.gain_nano > best.gain_nano:
            accepted, best = candidate, cleared
            candidate, cleared = _repair_selection(
                day, relaxed, _improve_starts(day, candidate, cleared)
            )
            if cleared.gain_nano > best.gain_nano:
                accepted, best = candidate, cleared
        column = _select_branch_column(relaxed, fixed)
        if column is not None:
            for share in (0, 1):
                number = -2 * solves_left - share
                heappush(open_nodes, (-relaxed.gain_nano, number, fixed | {column: share}))
    bound_nano = -open_nodes[0][0] if open_nodes else best.gain_nano
    gap_nano = max(0, round(bound_nano) - best.gain_nano)
    return Choice(accepted, best, gap_nano if gap_nano > EXACT_NANO else 0)


def _select_branch_column(relaxed: Relaxation, fixed: dict[int, int]) -> int | None:
    """Return the branching column: the most accepted unfixed placement, fractional if possible.

    If the solution is integral but no prices support it, this is an accepted placement. Return None
    if all placements are fixed.
    """
    shares = relaxed.shares.copy()
    shares[(shares < 1 - INTEGRALITY_TOLERANCE) & (shares > INTEGRALITY_TOLERANCE)] += 1
    shares[list(fixed)] = -1
    column = int(np.argmax(shares))
    return column if shares[column] >= 0 else None


def _round_relaxation(programme: Programme, relaxed: Relaxation) -> dict[int, int]:
    """Round the LP solution: accept each block that is over half accepted, at its main start.

    Returns:
        The start delay of each accepted block in slots, by block index.
    """
    chosen = {}
    for index, first in enumerate(programme.firsts[:-1]):
        shares = relaxed.shares[first : programme.firsts[index + 1]]
        if shares.sum() > HALF:
            chosen[index] = int(np.argmax(shares))
    return chosen


def _improve_starts(
    day: Day, accepted: list[AcceptedBlock], cleared: DayClearing
) -> dict[int, int]:
    """Local search: move each accepted block in turn to its best start, given the others."""
    blocks_wh, chosen = list(cleared.blocks_wh), {}
    for entry in accepted:
        block = day.blocks[entry.block]
        for slot, wh in enumerate(block.taken_wh, block.first + entry.later_slots):
            blocks_wh[slot] -= wh
        gains_nano = {
            later: gain_nano
            for later in range(block.later_slots + 1)
            if (gain_nano := _change_nano(day, blocks_wh, block, later)) is not None
        }
        begin = max(gains_nano, key=lambda later: gains_nano[later], default=entry.later_slots)
        chosen[entry.block] = begin
        for slot, wh in enumerate(block.taken_wh, block.first + begin):
            blocks_wh[slot] += wh
    return chosen


def _change_nano(day: Day, blocks_wh: list[int], block: Block, later: int) -> int | None:
    """Return the change in the quotes' welfare from adding a block, or None if infeasible.

    `blocks_wh` is the net demand of the other blocks in each slot.
    """
    change_nano = 0
    for slot, wh in enumerate(block.taken_wh, block.first + later):
        before, after = (day.slots[slot].at(blocks_wh[slot] + more) for more in (0, wh))
        if before is None or after is None:
            return None
        change_nano += after.gain_nano - before.gain_nano
    return change_nano


def _repair_selection(
    day: Day, relaxed: Relaxation, chosen: dict[int, int]
) -> tuple[list[AcceptedBlock], DayClearing]:
    """Clear a day, dropping orphaned or least profitable blocks until prices support the rest."""
    while True:
        accepted = [AcceptedBlock(index, later) for index, later in sorted(chosen.items())]
        cleared = clear_day(day, accepted)
        if isinstance(cleared, DayClearing):
            return accepted, cleared
        orphans = [index for index in chosen if day.blocks[index].parent not in {None, *chosen}]
        prices = relaxed.prices_micro_per_kwh
        worst = min(chosen, key=lambda index: day.blocks[index].gain_nano(prices, chosen[index]))
        for index in orphans or [worst]:
            del chosen[index]
