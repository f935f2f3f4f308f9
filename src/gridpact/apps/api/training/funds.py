"""A bound on the members' funds, which spares an episode the simulation of late readings.

A reward is the bill by the actual readings. A late reading only changes a balance until the end of
its day, so it matters only if an account then cannot cover an order.
"""

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.study.loop import SlotLoop, SlotRecord
    from gridpact.simulation.study.market import ArrayMarket


class FundsBound:
    """A lower bound on each member's funds under metered settlement, whichever readings are late.

    No import costs more than the retail price, and no export costs anything. A bid reserves the
    retail price, and an offer nothing.
    """

    def __init__(self, loop: SlotLoop, market: ArrayMarket) -> None:
        self._loop, self._market = loop, market
        self._day = loop.day
        self._funds_nano: IntArray = market.headroom_nano.copy()

    def covers(self, record: SlotRecord) -> bool:
        """Return whether the orders of the slot just settled were certainly covered."""
        loop, quotes = self._loop, record.quotes
        prices = loop.prices[loop.index - 1]
        retail = prices.retail_micro_per_kwh
        if min(retail, prices.feed_in_micro_per_kwh) < 0:
            return False
        left_nano = self._funds_nano[quotes.row] + retail * np.minimum(0, quotes.energy_wh)
        if loop.day == self._day:
            import_wh = np.maximum(record.actual.import_wh, -loop.substitute_wh[:, loop.index - 1])
            self._funds_nano -= retail * import_wh
        else:  # The corrections have been posted, so the balances are exact.
            self._day, self._funds_nano = loop.day, self._market.headroom_nano.copy()
        return not np.count_nonzero(left_nano < 0)
