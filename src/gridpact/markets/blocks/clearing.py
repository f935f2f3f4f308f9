"""Clear the slots of a day for a choice of blocks: balances, prices, and whether anybody loses.

All of it follows from the choice, in integers. Which choice is best is for `solving` to find.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

from gridpact.core.model import Side, Verdict
from gridpact.core.units import money_nano
from gridpact.markets.blocks.ladder import Ladder, Point
from gridpact.markets.blocks.terms import Accepted

ROOM = 1000
"""Steps from the lowest to the highest price at which a slot balances."""


class Block(NamedTuple):
    """Energy that trades whole or not at all."""

    side: Side
    price_micro_per_kwh: int
    """Limit of the mean price over its energy."""
    first: int
    """Slot of the day in which it begins at the earliest."""
    energy_wh: Sequence[int]
    """Slot by slot."""
    later_slots: int = 0
    """How many slots later it may begin at most."""
    parent: int | None = None
    """Place of the block without which this one is not accepted."""

    @property
    def taken_wh(self) -> list[int]:
        """What it takes slot by slot; below 0 when it sells."""
        return [wh if self.side == Side.BID else -wh for wh in self.energy_wh]

    @property
    def limit_nano(self) -> int:
        """The most that it pays, or the least that it gets, for all of its energy."""
        return money_nano(self.price_micro_per_kwh, sum(self.energy_wh))

    def price_nano(self, prices: Sequence[int], later_slots: int) -> int:
        """Return what its energy comes to at the prices of the day."""
        begin = self.first + later_slots
        return sum(map(money_nano, prices[begin:], self.energy_wh))

    def gain_nano(self, prices: Sequence[int], later_slots: int) -> int:
        """Return how much better than its limit the prices are; below 0 when it loses."""
        better = self.limit_nano - self.price_nano(prices, later_slots)
        return better if self.side == Side.BID else -better


class Day(NamedTuple):
    """Everything that clears together."""

    slots: Sequence[Ladder]
    blocks: Sequence[Block]


class Cleared(NamedTuple):
    """The day for one choice of blocks."""

    prices_micro_per_kwh: list[int]
    """Of each slot."""
    blocks_wh: list[int]
    """What accepted blocks take more than they give in each slot."""
    gain_nano: int
    """What all buyers would have paid at most, less what all sellers would have taken at least."""


class Choice(NamedTuple):
    """Blocks to accept, and how good that is."""

    accepted: list[Accepted]
    cleared: Cleared
    gap_nano: int
    """How much more another choice might gain; 0: none does."""


def clear_day(day: Day, accepted: Sequence[Accepted]) -> Cleared | Verdict:
    """Clear a day with these blocks accepted, and no other.

    Each slot has one price. Where its quotes leave room for it, it is the middle; if an accepted
    block would lose by that, the prices of all slots move by the same part of their room, just as
    far as needed.

    Refusals: ACCEPTED_WRONG, PARENT_LEFT_OUT, BLOCK_UNSERVED, BLOCK_AT_A_LOSS.
    """
    verdict = _judge(day.blocks, accepted)
    if verdict != Verdict.ACCEPTED:
        return verdict
    blocks_wh = [0] * len(day.slots)
    for one in accepted:
        block = day.blocks[one.block]
        for slot, taken_wh in enumerate(block.taken_wh, block.first + one.later_slots):
            blocks_wh[slot] += taken_wh
    points = [
        point
        for ladder, wh in zip(day.slots, blocks_wh, strict=True)
        if (point := ladder.at(wh)) is not None
    ]
    if len(points) < len(blocks_wh):
        return Verdict.BLOCK_UNSERVED
    chosen = [(day.blocks[one.block], one.later_slots) for one in accepted]
    prices = _prices(points, chosen)
    if prices is None:
        return Verdict.BLOCK_AT_A_LOSS
    gain_nano = sum(point.gain_nano for point in points)
    gain_nano += sum(
        block.limit_nano if block.side == Side.BID else -block.limit_nano for block, _ in chosen
    )
    return Cleared(prices, blocks_wh, gain_nano)


def _judge(blocks: Sequence[Block], accepted: Sequence[Accepted]) -> Verdict:
    """Tell whether a choice names blocks as they are, in order, and children with their parents."""
    if any(one.block >= other.block for one, other in pairwise(accepted)):
        return Verdict.ACCEPTED_WRONG
    for one in accepted:
        if one.block >= len(blocks) or one.later_slots > blocks[one.block].later_slots:
            return Verdict.ACCEPTED_WRONG
    with_children = {one.block for one in accepted} | {None}
    if any(blocks[one.block].parent not in with_children for one in accepted):
        return Verdict.PARENT_LEFT_OUT
    return Verdict.ACCEPTED


def _prices(points: Sequence[Point], chosen: Sequence[tuple[Block, int]]) -> list[int] | None:
    """Return the prices nearest to the middle at which no accepted block loses, if there are any.

    Higher prices are worse for all blocks that buy and better for all that sell.
    """

    def at(part: int) -> list[int]:
        return [low + part * (high - low) // ROOM for low, high, _ in points]

    def loses(side: Side, part: int) -> bool:
        prices = at(part)
        return any(
            block.gain_nano(prices, later) < 0 for block, later in chosen if block.side == side
        )

    parts = range(ROOM + 1)
    least = bisect_left(parts, True, key=lambda part: not loses(Side.OFFER, part))
    most = bisect_left(parts, True, key=lambda part: loses(Side.BID, part)) - 1
    return at(min(max(ROOM // 2, least), most)) if least <= most else None


def regretted(day: Day, choice: Choice) -> list[int]:
    """Return the blocks that are not accepted although members could serve them at a gain.

    To accept one moves the prices, so it may then lose, or others would. Exchanges call it
    paradoxically rejected.
    """
    chosen = {one.block for one in choice.accepted}
    prices, blocks_wh = choice.cleared.prices_micro_per_kwh, choice.cleared.blocks_wh

    def is_missed(block: Block, later: int) -> bool:
        return block.gain_nano(prices, later) > 0 and all(
            day.slots[slot].at(blocks_wh[slot] + wh) is not None
            for slot, wh in enumerate(block.taken_wh, block.first + later)
        )

    return [
        place
        for place, block in enumerate(day.blocks)
        if place not in chosen
        and block.parent in {None, *chosen}
        and any(is_missed(block, later) for later in range(block.later_slots + 1))
    ]
