"""Merit order of one slot's quotes, and its clearing prices for a given block demand."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Sequence
from itertools import accumulate
from typing import NamedTuple

from gridpact.core.model import Side
from gridpact.core.units import split_by_largest_remainder

SlotQuote = tuple[Side, int, int]
"""A quote as (side, price in micro-currency per kWh, energy in Wh)."""


class Point(NamedTuple):
    """Market equilibrium of a slot."""

    lowest_micro_per_kwh: int
    """Lowest price at which no quote would prefer to trade more or less."""
    highest_micro_per_kwh: int
    """Highest price at which no quote would prefer to trade more or less."""
    gain_nano: int
    """Welfare of the traded quotes: the bids' value minus the offers' cost."""


class Ladder:
    """Residual supply curve that a slot's quotes offer to the blocks.

    One more Wh for blocks comes either from the cheapest remaining offer or from the lowest
    accepted bid. Both sides therefore form one merit order, and an equilibrium is a height on it:
    all energy below that height is supplied by sellers or forgone by buyers.

    Args:
        quotes: in tie-break order for equal remainders.
        band: valid prices of the slot, which include those of all quotes.
    """

    def __init__(self, quotes: Sequence[SlotQuote], band: range) -> None:
        self._quotes, self._band = quotes, band
        steps: Counter[int] = Counter()
        for _, price, energy_wh in quotes:
            steps[price] += energy_wh
        self.prices = sorted(steps)
        """Price of each step, ascending."""
        self.heights_wh = [0, *accumulate(steps[price] for price in self.prices)]
        """Cumulative energy at the start of each step, and at the end of the last."""
        self._costs_nano = [0, *accumulate(price * steps[price] for price in self.prices)]
        bids = [(price, energy_wh) for side, price, energy_wh in quotes if side == Side.BID]
        self.bids_wh = sum(energy_wh for _, energy_wh in bids)
        """Total energy of the bids, which is the height at zero block demand."""
        self._worth_nano = sum(price * energy_wh for price, energy_wh in bids)

    def at(self, blocks_wh: int) -> Point | None:
        """Return the equilibrium for a net block demand, or None if it cannot be served.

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
        """Index of the first step that starts at or above the height."""
        lowest = self.prices[step - 1] if step else self._band.start
        left_wh = self.heights_wh[step] - height_wh
        if left_wh:
            highest = lowest
        else:
            highest = self.prices[step] if step < len(self.prices) else self._band.stop - 1
        cost_nano = self._costs_nano[step] - lowest * left_wh
        return Point(lowest, highest, self._worth_nano - cost_nano)

    def filled_wh(self, blocks_wh: int) -> list[int]:
        """Return the traded energy of each quote in the equilibrium of `at`.

        If both sides quote the marginal price, the volume is maximised. The long side at that price
        is rationed pro rata.
        """
        if not self._quotes:
            return []
        height_wh = self.bids_wh + blocks_wh
        step = max(1, bisect_left(self.heights_wh, height_wh)) - 1
        last = self.prices[step]
        at_last_wh = {
            side: [
                wh for quote_side, price, wh in self._quotes if (quote_side, price) == (side, last)
            ]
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
