"""The quotes of a scenario's members, slot by slot."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Settlement
from gridpact.simulation.agents.quote_strategies import QuoteColumns, QuoteStrategies
from gridpact.simulation.runner.location_fees import expect_fees_micro_per_kwh

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import PlacedOrder, Profiles, Scenario, SlotPrices
    from gridpact.simulation.runner.population import Energies


class Quoter:
    """Quotes for all members and adapts their bid shading."""

    only_to_match = False
    """Whether the quotes are never recorded; see `QuoteStrategies.quote`."""
    prices_location_fees = True
    """Whether buyers lower their limits by the fees that they expect."""

    def __init__(self, scenario: Scenario, profiles: Profiles) -> None:
        self._scenario, self._profiles = scenario, profiles
        self.strategies = QuoteStrategies(scenario.members, scenario.seed, scenario.fee_payer)
        if self.prices_location_fees:
            fees = expect_fees_micro_per_kwh(scenario, profiles)
            self.strategies.fees_micro_per_kwh = fees if fees.any() else None
            self.strategies.shares_unmatched = scenario.settlement is Settlement.METERED

    def quote_columns(self, index: int, wanted_wh: Energies, prices: SlotPrices) -> QuoteColumns:
        """Return the quotes for each member's wanted energy, which is positive for an offer."""
        slot, net_wh = self._profiles.slots[index], np.asarray(wanted_wh, np.int64)
        return self.strategies.quote(net_wh, prices, slot, only_to_match=self.only_to_match)

    def quote(self, index: int, wanted_wh: Sequence[int], prices: SlotPrices) -> list[PlacedOrder]:
        """Return the members' quotes for a slot as a list of orders."""
        return self.quote_columns(index, wanted_wh, prices).list_orders(self._scenario.members)

    def learn(self, ordered_wh: Energies, traded_wh: Energies) -> None:
        """Update the bid shading of adaptive members from their ordered and traded energy."""
        self.strategies.learn(ordered_wh, traded_wh)
