"""Find the blocks whose acceptance gains most, by branch and bound on a linear programme.

The programme lets blocks trade in part and at a loss, so no choice gains more than it does. Whether
a choice has prices at which nobody loses is for the exact `clear_day` to say.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InvariantError
from gridpact.core.model import Verdict
from gridpact.markets.blocks.clearing import Block, Choice, Cleared, Day, clear_day
from gridpact.markets.blocks.solver.model import Programme
from gridpact.markets.blocks.terms import Accepted

if TYPE_CHECKING:
    from gridpact.markets.blocks.solver.model import Relaxed

SHARES_MAX = 300_000
"""Shares of placements that are looked at before the search ends with the best choice so far: those
of one programme, times the programmes. No limit in time, so it is the same on every machine."""
EXACT_NANO = 1_000
"""A choice this near to the bound counts as the best, since the programme is solved in floats. A
millionth of a currency unit."""
HALF = 0.5
PART = 1e-6
"""Share from which on a placement counts as traded in part."""


def choose_blocks(day: Day, shares_max: int = SHARES_MAX) -> Choice:
    """Return the choice with the largest gain, or the best one that was found in time.

    Raises:
        InputError: there are blocks, and HiGHS is not installed.
    """
    best = clear_day(day, [])
    if isinstance(best, Verdict):
        raise InvariantError(f"a day without blocks is refused: {best.name}")
    if not day.blocks:
        return Choice([], best, 0)
    accepted: list[Accepted] = []
    programme = Programme(day)
    waiting: list[tuple[float, int, dict[int, int]]] = [(-float("inf"), 0, {})]
    """(- most that it can gain, number, placements that are fixed), the most promising first."""
    left = max(1, shares_max // programme.firsts[-1])
    while waiting and left and -waiting[0][0] > best.gain_nano + EXACT_NANO:
        _, _, fixed = heappop(waiting)
        relaxed = programme.solve(fixed)
        left -= 1
        if relaxed is None:
            continue
        found, cleared = _supported(day, relaxed, _whole(programme, relaxed))
        if cleared.gain_nano > best.gain_nano:
            accepted, best = found, cleared
            found, cleared = _supported(day, relaxed, _moved(day, found, cleared))
            if cleared.gain_nano > best.gain_nano:
                accepted, best = found, cleared
        column = _undecided(relaxed, fixed)
        if column is not None:
            for share in (0, 1):
                number = -2 * left - share
                heappush(waiting, (-relaxed.gain_nano, number, fixed | {column: share}))
    most_nano = -waiting[0][0] if waiting else best.gain_nano
    gap_nano = max(0, round(most_nano) - best.gain_nano)
    return Choice(accepted, best, gap_nano if gap_nano > EXACT_NANO else 0)


def _undecided(relaxed: Relaxed, fixed: dict[int, int]) -> int | None:
    """Return the free placement that trades most, of those in part if there are any.

    Where all trade whole and yet no prices support them, it is one that trades. None when all are
    fixed.
    """
    shares = relaxed.shares.copy()
    shares[(shares < 1 - PART) & (shares > PART)] += 1
    shares[list(fixed)] = -1
    column = int(np.argmax(shares))
    return column if shares[column] >= 0 else None


def _whole(programme: Programme, relaxed: Relaxed) -> dict[int, int]:
    """Accept what the programme trades more than half, each where most of it is.

    Returns:
        how many slots later each begins, by the place of the block.
    """
    chosen = {}
    for place, first in enumerate(programme.firsts[:-1]):
        shares = relaxed.shares[first : programme.firsts[place + 1]]
        if shares.sum() > HALF:
            chosen[place] = int(np.argmax(shares))
    return chosen


def _moved(day: Day, accepted: list[Accepted], cleared: Cleared) -> dict[int, int]:
    """Let each accepted block in turn begin where it gains most, given where the others are."""
    blocks_wh, chosen = list(cleared.blocks_wh), {}
    for one in accepted:
        block = day.blocks[one.block]
        for slot, wh in enumerate(block.taken_wh, block.first + one.later_slots):
            blocks_wh[slot] -= wh
        gains_nano = {
            later: gain_nano
            for later in range(block.later_slots + 1)
            if (gain_nano := _change_nano(day, blocks_wh, block, later)) is not None
        }
        begin = max(gains_nano, key=lambda later: gains_nano[later], default=one.later_slots)
        chosen[one.block] = begin
        for slot, wh in enumerate(block.taken_wh, block.first + begin):
            blocks_wh[slot] += wh
    return chosen


def _change_nano(day: Day, blocks_wh: list[int], block: Block, later: int) -> int | None:
    """Return how the gain of all quotes changes with a block; None where members cannot serve it.

    `blocks_wh` is what other blocks take in each slot.
    """
    change_nano = 0
    for slot, wh in enumerate(block.taken_wh, block.first + later):
        before, after = (day.slots[slot].at(blocks_wh[slot] + more) for more in (0, wh))
        if before is None or after is None:
            return None
        change_nano += after.gain_nano - before.gain_nano
    return change_nano


def _supported(
    day: Day, relaxed: Relaxed, chosen: dict[int, int]
) -> tuple[list[Accepted], Cleared]:
    """Clear a day, less the blocks that stand in the way of prices or have lost their parent."""
    while True:
        accepted = [Accepted(place, later) for place, later in sorted(chosen.items())]
        cleared = clear_day(day, accepted)
        if isinstance(cleared, Cleared):
            return accepted, cleared
        orphans = [place for place in chosen if day.blocks[place].parent not in {None, *chosen}]
        prices = relaxed.prices_micro_per_kwh
        worst = min(chosen, key=lambda place: day.blocks[place].gain_nano(prices, chosen[place]))
        for place in orphans or [worst]:
            del chosen[place]
