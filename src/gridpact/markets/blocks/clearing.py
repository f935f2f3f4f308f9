"""Exact clearing of a day for a given set of accepted blocks: volumes, prices and welfare.

Everything follows from the selection in integer arithmetic. The `solver` package finds the best
one.
"""

from bisect import bisect_left
from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

from gridpact.core.model import Side, Verdict
from gridpact.core.units import money_nano
from gridpact.markets.blocks.ladder import Ladder, Point
from gridpact.markets.blocks.terms import AcceptedBlock

PRICE_STEPS = 1000
"""Number of steps into which each slot's range of clearing prices is divided."""


class Block(NamedTuple):
    """A fill-or-kill order over consecutive slots."""

    side: Side
    price_micro_per_kwh: int
    """Limit on the volume-weighted mean price."""
    first: int
    """Index of its earliest start slot in the day."""
    energy_wh: Sequence[int]
    """Energy of each slot."""
    later_slots: int = 0
    """Maximum delay of its start, in slots."""
    parent: int | None = None
    """Index of the linked block that must be accepted for this one to be accepted."""

    @property
    def taken_wh(self) -> list[int]:
        """Net demand in each slot; negative for a sell block."""
        return [wh if self.side == Side.BID else -wh for wh in self.energy_wh]

    @property
    def limit_nano(self) -> int:
        """Maximum payment of a buy block, or minimum revenue of a sell block."""
        return money_nano(self.price_micro_per_kwh, sum(self.energy_wh))

    def price_nano(self, prices: Sequence[int], later_slots: int) -> int:
        """Return the value of the block's energy at the day's prices."""
        begin = self.first + later_slots
        return sum(map(money_nano, prices[begin:], self.energy_wh, strict=False))

    def gain_nano(self, prices: Sequence[int], later_slots: int) -> int:
        """Return the block's surplus at these prices; negative if it is out of the money."""
        better = self.limit_nano - self.price_nano(prices, later_slots)
        return better if self.side == Side.BID else -better


class Day(NamedTuple):
    """All quotes and blocks that clear jointly."""

    slots: Sequence[Ladder]
    blocks: Sequence[Block]


class DayClearing(NamedTuple):
    """Clearing result of a day for one selection of blocks."""

    prices_micro_per_kwh: list[int]
    """Clearing price of each slot."""
    blocks_wh: list[int]
    """Net demand of the accepted blocks in each slot."""
    gain_nano: int
    """Social welfare: the buyers' willingness to pay minus the sellers' asking prices."""


class Choice(NamedTuple):
    """A selection of blocks with its clearing result and optimality gap."""

    accepted: list[AcceptedBlock]
    cleared: DayClearing
    gap_nano: int
    """Upper bound on the extra welfare of any other selection; 0 if this one is optimal."""


def clear_day(day: Day, accepted: Sequence[AcceptedBlock]) -> DayClearing | Verdict:
    """Clear a day with exactly these blocks accepted.

    Each slot has a uniform price, the middle of its range of clearing prices. If an accepted block
    would be out of the money, the prices of all slots move by the same fraction of their ranges,
    just as far as needed.

    Rejections: ACCEPTED_WRONG, PARENT_LEFT_OUT, BLOCK_UNSERVED, BLOCK_AT_A_LOSS.
    """
    verdict = _validate_selection(day.blocks, accepted)
    if verdict != Verdict.ACCEPTED:
        return verdict
    blocks_wh = [0] * len(day.slots)
    for entry in accepted:
        block = day.blocks[entry.block]
        for slot, taken_wh in enumerate(block.taken_wh, block.first + entry.later_slots):
            blocks_wh[slot] += taken_wh
    points = [
        point
        for ladder, wh in zip(day.slots, blocks_wh, strict=True)
        if (point := ladder.at(wh)) is not None
    ]
    if len(points) < len(blocks_wh):
        return Verdict.BLOCK_UNSERVED
    chosen = [(day.blocks[entry.block], entry.later_slots) for entry in accepted]
    prices = _prices(points, chosen)
    if prices is None:
        return Verdict.BLOCK_AT_A_LOSS
    gain_nano = sum(point.gain_nano for point in points)
    gain_nano += sum(
        block.limit_nano if block.side == Side.BID else -block.limit_nano for block, _ in chosen
    )
    return DayClearing(prices, blocks_wh, gain_nano)


def _validate_selection(blocks: Sequence[Block], accepted: Sequence[AcceptedBlock]) -> Verdict:
    """Check that a selection is sorted, names valid placements and includes all parents."""
    if any(entry.block >= following.block for entry, following in pairwise(accepted)):
        return Verdict.ACCEPTED_WRONG
    for entry in accepted:
        if entry.block >= len(blocks) or entry.later_slots > blocks[entry.block].later_slots:
            return Verdict.ACCEPTED_WRONG
    with_children = {entry.block for entry in accepted} | {None}
    if any(blocks[entry.block].parent not in with_children for entry in accepted):
        return Verdict.PARENT_LEFT_OUT
    return Verdict.ACCEPTED


def _prices(points: Sequence[Point], chosen: Sequence[tuple[Block, int]]) -> list[int] | None:
    """Return the prices nearest the middle at which no accepted block loses, or None.

    Higher prices hurt every buy block and help every sell block, so bisection finds the range.
    """

    def at(part: int) -> list[int]:
        return [low + part * (high - low) // PRICE_STEPS for low, high, _ in points]

    def loses(side: Side, part: int) -> bool:
        prices = at(part)
        return any(
            block.gain_nano(prices, later) < 0 for block, later in chosen if block.side == side
        )

    parts = range(PRICE_STEPS + 1)
    min_part = bisect_left(parts, True, key=lambda part: not loses(Side.OFFER, part))
    max_part = bisect_left(parts, True, key=lambda part: loses(Side.BID, part)) - 1
    return at(min(max(PRICE_STEPS // 2, min_part), max_part)) if min_part <= max_part else None


def find_paradoxically_rejected(day: Day, choice: Choice) -> list[int]:
    """Return the paradoxically rejected blocks: in the money and servable, yet not accepted.

    Accepting such a block would move the prices, so that it or other blocks could lose.
    """
    chosen = {entry.block for entry in choice.accepted}
    prices, blocks_wh = choice.cleared.prices_micro_per_kwh, choice.cleared.blocks_wh

    def is_missed(block: Block, later: int) -> bool:
        return block.gain_nano(prices, later) > 0 and all(
            day.slots[slot].at(blocks_wh[slot] + wh) is not None
            for slot, wh in enumerate(block.taken_wh, block.first + later)
        )

    return [
        index
        for index, block in enumerate(day.blocks)
        if index not in chosen
        and block.parent in {None, *chosen}
        and any(is_missed(block, later) for later in range(block.later_slots + 1))
    ]
