"""The quotes of one slot in the order of their prices, and what energy for blocks costs there."""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence
from itertools import accumulate
from typing import NamedTuple

from gridpact.core.model import Side
from gridpact.core.units import split_by_largest_remainder

SlotQuote = tuple[Side, int, int]
"""(side, price, energy)"""


class Point(NamedTuple):
    """A slot in balance."""

    lowest_micro_per_kwh: int
    """At every price from here on, no quote would rather have traded more or less."""
    highest_micro_per_kwh: int
    """The last such price."""
    gain_nano: int
    """What the bids that trade would have paid at most, less what the offers would have taken at
    least."""


class Ladder:
    """Quotes of a slot by price.

    To give blocks one Wh more, either the cheapest offer that is left sells one more, or the bid
    that pays least gives one up. So both sides make one ladder, and a balance is a height on it:
    all energy below is given, by sellers or by buyers who go without.

    Args:
        quotes: in the order in which equal remainders are served.
        band: prices of the slot; those of quotes lie in it.
    """

    def __init__(self, quotes: Sequence[SlotQuote], band: range) -> None:
        self._quotes, self._band = quotes, band
        steps: Counter[int] = Counter()
        for _, price, energy_wh in quotes:
            steps[price] += energy_wh
        self.prices = sorted(steps)
        """Of the steps, the lowest first."""
        self.heights_wh = [0, *accumulate(steps[price] for price in self.prices)]
        """Where each step begins, and the last one ends."""
        self._costs_nano = [0, *accumulate(price * steps[price] for price in self.prices)]
        bids = [(price, energy_wh) for side, price, energy_wh in quotes if side == Side.BID]
        self.bids_wh = sum(energy_wh for _, energy_wh in bids)
        """The height at which nothing is traded with blocks."""
        self._worth_nano = sum(price * energy_wh for price, energy_wh in bids)

    def at(self, blocks_wh: int) -> Point | None:
        """Return the balance when blocks take this much more than they give; None without one.

        >>> quotes = [(Side.BID, 300, 10), (Side.OFFER, 100, 4), (Side.OFFER, 200, 10)]
        >>> ladder = Ladder(quotes, range(50, 401))
        >>> ladder.at(0)
        Point(lowest_micro_per_kwh=200, highest_micro_per_kwh=200, gain_nano=1400)
        >>> ladder.at(4)
        Point(lowest_micro_per_kwh=200, highest_micro_per_kwh=300, gain_nano=600)
        >>> ladder.at(15) is None
        True
        """
        height_wh = self.bids_wh + blocks_wh
        if not 0 <= height_wh <= self.heights_wh[-1]:
            return None
        step = bisect_left(self.heights_wh, height_wh)
        """Of the first price that gives nothing, unless the one below gives a part only."""
        lowest = self.prices[step - 1] if step else self._band.start
        left_wh = self.heights_wh[step] - height_wh
        if left_wh:
            highest = lowest
        else:
            highest = self.prices[step] if step < len(self.prices) else self._band.stop - 1
        cost_nano = self._costs_nano[step] - lowest * left_wh
        return Point(lowest, highest, self._worth_nano - cost_nano)

    def filled_wh(self, blocks_wh: int) -> list[int]:
        """Return what each quote trades in the balance of `at`.

        Where quotes of both sides have the same price, as much as possible is traded. What a side
        has too much at that price is divided in proportion to energy.
        """
        if not self._quotes:
            return []
        height_wh = self.bids_wh + blocks_wh
        step = max(1, bisect_left(self.heights_wh, height_wh)) - 1
        last = self.prices[step]
        at_last_wh = {
            side: [wh for one, price, wh in self._quotes if (one, price) == (side, last)]
            for side in Side
        }
        given_wh = height_wh - self.heights_wh[step]
        sold_wh = min(given_wh, sum(at_last_wh[Side.OFFER]))
        bought_wh = sum(at_last_wh[Side.BID]) - (given_wh - sold_wh)
        parts = {
            side: iter(split_by_largest_remainder(part_wh, at_last_wh[side]))
            for side, part_wh in ((Side.OFFER, sold_wh), (Side.BID, bought_wh))
        }
        return [
            next(parts[side])
            if price == last
            else energy_wh * ((price > last) == (side == Side.BID))
            for side, price, energy_wh in self._quotes
        ]
