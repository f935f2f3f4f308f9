"""Household agents of a sharing community, which place no orders."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import Forecasting, Phase
from gridpact.ledger.rules.genesis import Market
from gridpact.markets.sharing.allocation import Community
from gridpact.markets.sharing.market import price_of
from gridpact.markets.sharing.outcome import SharingOutcome
from gridpact.markets.sharing.settings import rules_of
from gridpact.simulation.runner.household_agents import HouseholdAgents
from gridpact.simulation.runner.market_agents import (
    NOTHING_COMPARED,
    AgentResults,
    AgreedTrades,
    PhysicalFlows,
)
from gridpact.simulation.runner.metering import registers_wh
from gridpact.simulation.scenario.profiles import has_planners, has_season

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices, TradeCut
    from gridpact.simulation.runner.outbox import Outbox


class SharingAgents(HouseholdAgents):
    """Households that schedule their assets, and share their metered energy."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        # Without planners, sharing needs no forecast, and so no history either.
        forecasts = has_planners(scenario) or has_season(scenario, profiles, 0)
        if scenario.version == 1 or not forecasts:
            scenario = replace(scenario, forecasting=Forecasting.CERTAIN)
        super().__init__(scenario, profiles, prices, outbox)
        self._rules = rules_of(scenario)
        self.substitute_wh = np.zeros_like(self.metered_wh)
        for index, tariff in enumerate(prices):
            self._population.shares.record_price(index, price_of(self._rules, tariff))

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Return the market definition for the genesis file."""
        return Market(
            scenario.market_id,
            scenario.slot_length_s,
            scenario.mechanism,
            rules_of(scenario),
        )

    async def trade(self, index: int) -> AgreedTrades:
        """Close the gate; there are no orders to clear."""
        await self._outbox.advance(self._slots[index], Phase.CLOSED)
        return AgreedTrades([0] * len(self.meters), ())

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        """Execute the households' schedules.

        This slot's metered energy becomes the substitute value for a late reading in the next slot.
        """
        nothing = [0] * len(self.meters)
        delivered = self._population.deliver(index, nothing)
        if index + 1 < len(self._profiles.slots):
            self.substitute_wh[:, index + 1] = self.metered_wh[:, index]
        return delivered

    def deliver_offline(self, index: int) -> PhysicalFlows:
        """Execute the schedules, which never depend on the slot's outcome."""
        return self.deliver(index, ())

    def outcome(self) -> AgentResults:
        """Return the shared energy by pair of members, and the households' results."""
        return AgentResults(
            own=self._sum_allocations(),
            forecast=NOTHING_COMPARED,
            homes=self._population.homes(),
            paired=self._simulate_baseline(),
        )

    def _sum_allocations(self) -> SharingOutcome:
        """Allocate every slot as the ledger does, and sum the results."""
        order = sorted(range(len(self.meters)), key=lambda row: self.meters[row].meter_id)
        community = Community(self._rules, [self.meters[row].meter_id for row in order])
        given_wh = np.zeros((len(order), len(order)))
        surplus_wh = np.zeros(len(order), dtype=np.int64)
        slots = 0
        for index, slot in enumerate(self._profiles.slots):
            registers = [self._registers_wh(row, index) for row in order]
            export_wh = [export for _, export in registers]
            surplus_wh[order] += export_wh
            if price_of(self._rules, self._prices[index]) is None:
                continue
            allocation = community.split(slot.start_s, export_wh, [taken for taken, _ in registers])
            shared_wh = np.array(allocation.shared_wh)
            if not shared_wh.any():
                continue
            slots += 1
            surplus_wh[order] -= shared_wh
            mixed = np.outer(shared_wh, allocation.allocated_wh) / shared_wh.sum()
            given_wh[np.ix_(order, order)] += (
                mixed if allocation.pairs_wh is None else allocation.pairs_wh
            )
        return SharingOutcome(given_wh, tuple(surplus_wh.tolist()), slots)

    def _registers_wh(self, row: int, index: int) -> tuple[int, int]:
        """Return a member's metered import and export."""
        net_wh = int(self.metered_wh[row, index])
        return registers_wh(self._members[row], self._profiles, row, index, net_wh)
