"""The quotes of a scenario's members, slot by slot."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Quoting, Settlement, Side
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents import scarcity
from gridpact.simulation.agents.quote_strategies import QuoteColumns, QuoteStrategies
from gridpact.simulation.runner.location_fees import expect_fees_micro_per_kwh
from gridpact.simulation.runner.public_sums import PublicSums
from gridpact.simulation.scenario.own_tariffs import price_members

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import PlacedOrder, Profiles, Scenario, SlotPrices
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.population import Energies
    from gridpact.simulation.scenario.own_tariffs import SupplierPrices


class Quoter:
    """Quotes for all members and adapts their bid shading."""

    only_to_match = False
    """Whether the quotes are never recorded; see `QuoteStrategies.quote`."""
    prices_location_fees = True
    """Whether buyers lower their limits by the fees that they expect."""
    metered_wh: IntArray
    """The members' net energy in each traded slot, which the run fills in as it goes."""

    def __init__(self, scenario: Scenario, profiles: Profiles) -> None:
        self._scenario, self._profiles = scenario, profiles
        self.strategies = QuoteStrategies(scenario.members, scenario.seed, scenario.fee_payer)
        self.own_prices = price_members(scenario, profiles)
        """The members' supplier prices; None if all have the scenario's tariff."""
        is_shared = scenario.settlement is Settlement.METERED
        self.follows_scarcity = np.array(
            [is_shared and member.agent.quoting is Quoting.SCARCITY for member in scenario.members]
        )
        self._has_followers = bool(self.follows_scarcity.any())
        self._public_sums = PublicSums(scenario, profiles, self.own_prices)
        self._coverage: dict[int, scarcity.Coverage] = {}
        """The coverage of the current day, by slot index."""
        if self.prices_location_fees:
            fees = expect_fees_micro_per_kwh(scenario, profiles)
            self.strategies.fees_micro_per_kwh = fees if fees.any() else None
            self.strategies.shares_unmatched = is_shared

    def quote_columns(self, index: int, wanted_wh: Energies, prices: SlotPrices) -> QuoteColumns:
        """Return the quotes for each member's wanted energy, which is positive for an offer."""
        slot, net_wh = self._profiles.slots[index], np.asarray(wanted_wh, np.int64)
        suppliers = None if self.own_prices is None else self.own_prices.get_slot(slot)
        quotes = self.strategies.quote(
            net_wh, prices, slot, only_to_match=self.only_to_match, suppliers=suppliers
        )
        if self._has_followers:
            bid: IntArray | int
            offer: IntArray | int
            if suppliers is None:
                bid, offer = self._quote_by_scarcity(index, prices)
            else:
                bid = offer = self._quote_own_prices(index, prices, quotes, suppliers)
            limits, follows = quotes.limit_micro_per_kwh, self.follows_scarcity[quotes.row]
            # A fee by location may have lowered a buyer's limit already.
            quoted = np.where(quotes.energy_wh > 0, offer, np.minimum(limits, bid))
            np.copyto(quotes.price_micro_per_kwh, quoted, where=follows)
            np.copyto(limits, quoted, where=follows)
        return quotes

    def compute_margins(
        self, index: int, rows: IntArray, wanted_wh: IntArray, prices: SlotPrices
    ) -> IntArray | int:
        """Return how far scarcity moves some members' quotes from their ends of the price band."""
        if not self._has_followers:
            return 0
        lowest, highest = price_limits(self._scenario.fee_payer, prices)
        bid, offer = self._quote_by_scarcity(index, prices)
        margins = np.where(wanted_wh > 0, offer - max(0, lowest), highest - bid)
        return np.where(self.follows_scarcity[rows], margins, 0)

    def quote(self, index: int, wanted_wh: Sequence[int], prices: SlotPrices) -> list[PlacedOrder]:
        """Return the members' quotes for a slot as a list of orders."""
        return self.quote_columns(index, wanted_wh, prices).list_orders(self._scenario.members)

    def learn(self, ordered_wh: Energies, traded_wh: Energies) -> None:
        """Update the bid shading of adaptive members from their ordered and traded energy."""
        self.strategies.learn(ordered_wh, traded_wh)

    def _quote_by_scarcity(self, index: int, prices: SlotPrices) -> list[int]:
        """Return the default bid and the default offer of a slot."""
        band, coverage = price_limits(self._scenario.fee_payer, prices), self._get_coverage(index)
        return [scarcity.quote_by_scarcity(side, band, coverage) for side in (Side.BID, Side.OFFER)]

    def _quote_own_prices(
        self, index: int, prices: SlotPrices, quotes: QuoteColumns, suppliers: SupplierPrices
    ) -> IntArray:
        """Return the default price of each quote, by the prices of its member's supplier."""
        payer, coverage = self._scenario.fee_payer, self._get_coverage(index)
        band = price_limits(payer, prices)
        lowest, highest = (
            end[quotes.row].tolist() for end in suppliers.compute_limits(payer, prices)
        )
        sides = (Side.OFFER if wh > 0 else Side.BID for wh in quotes.energy_wh.tolist())
        quoted = [
            scarcity.quote_by_scarcity(side, band, coverage, (low, high))
            for side, low, high in zip(sides, lowest, highest, strict=True)
        ]
        return np.array(quoted, np.int64)

    def _get_coverage(self, index: int) -> scarcity.Coverage:
        if index not in self._coverage:
            first, end = next(day for day in self._profiles.days if index < day[1])
            starts_s = [slot.start_s for slot in self._profiles.slots[first:end]]
            past = self._public_sums.list_before(first, self.metered_wh)
            known = scarcity.estimate_coverage(past, starts_s, self._scenario.slot_length_s)
            coverages = (known.get(start_s, scarcity.BALANCED) for start_s in starts_s)
            self._coverage = dict(enumerate(coverages, first))
        return self._coverage[index]
