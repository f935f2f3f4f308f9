"""Base class for the simulated households of most markets: forecasting and home planning."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import FeePayer
from gridpact.core.model.consensus_policy import Offence
from gridpact.core.model.device_series import HomeSeries
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.simulation.runner.baseline import simulate_baseline
from gridpact.simulation.runner.market_agents import (
    AgentResults,
    MemberMeter,
    PairedEnergy,
    PhysicalFlows,
)
from gridpact.simulation.runner.population import Population
from gridpact.simulation.scenario.own_tariffs import OwnLimits, SupplierPrices

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices, TradeCut
    from gridpact.simulation.runner.outbox import Outbox


class HouseholdAgents:
    """The part of `MarketAgents` that is independent of the market mechanism.

    Args:
        scenario, profiles, prices, outbox: as for `MarketAgents`; homes plan against these prices.
    """

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        self._scenario, self._slots, self._prices = scenario, profiles.slots, prices
        self._members, self._profiles, self._outbox = scenario.members, profiles, outbox
        self._tariffs = prices
        """The grid's tariffs; a market whose homes plan by other prices must set them."""
        self._rows = {member.participant_id: row for row, member in enumerate(scenario.members)}
        self._population = Population(scenario, profiles, prices)
        self.meters = [
            MemberMeter(row, member.meter_id) for row, member in enumerate(scenario.members)
        ]
        self.metered_wh = self._population.metered_wh
        self.substitute_wh = self._population.naive_wh
        self._expected_wh: list[int] = []
        """Expected net energy of each member in the slot being traded, kept until delivery."""
        self._today = range(0)
        """Slot indices of the day being traded."""
        self._defaulters: list[int] = []
        """Rows of the members that break their contracts today."""

    @staticmethod
    def prepare() -> None:
        """Do nothing; most markets have no solver to load."""

    def record_series(self) -> HomeSeries | None:
        """Return series that fill as the slots are delivered; None if no member has devices."""
        population, traded = self._population, slice(self._profiles.history, None)
        population.log.start_series(len(self._slots))
        if not population.log.series.participant_ids:
            return None
        return HomeSeries(
            population.log.series,
            self._profiles.load_wh[:, traded],
            self._profiles.pv_wh[:, traded],
            population.spilled_wh,
            population.metered_wh,
        )

    def begin_day(self, first: int, end: int) -> None:
        """Forecast the day and let every home plan it."""
        self._today = range(first, end)
        self._population.begin_day(first, end)
        if self._scenario.misconduct:
            day = self._profiles.days.index((first, end))
            defaulters = self._scenario.list_offenders(Offence.DEFAULT, day)
            self._defaulters = [row for name, row in self._rows.items() if name in defaulters]

    def deliver_offline(self, index: int) -> PhysicalFlows:
        """Let every home follow its plan in a slot in which it does not trade."""
        return self._population.deliver(index, self._population.orders_wh(index))

    def allow_feed_in(self, index: int, exempt_wh: Sequence[int]) -> None:
        """Let each member feed in this much of its curtailed sales when a slot is delivered."""
        self._population.exempt_wh[:, index] = exempt_wh

    def _overstate_demand(self, net_wh: Sequence[int]) -> list[int]:
        """Return the members' net energy, with twice the demand for each buyer that defaults."""
        stated_wh = list(net_wh)
        for row in self._defaulters:
            stated_wh[row] += min(0, net_wh[row])
        return stated_wh

    def _cap_deliveries(self, sold_wh: Sequence[int]) -> dict[int, int]:
        """Return the feed-in of each seller that defaults, by row: half of what it has sold.

        If it offered more instead, it might only gain a larger share of a scarce demand.
        """
        return {row: sold_wh[row] // 2 for row in self._defaulters if sold_wh[row] > 0}

    def _get_suppliers(self, index: int) -> SupplierPrices | None:
        """Return the members' prices in a slot, or None if all have the scenario's tariff."""
        own = self._population.own_prices
        return None if own is None else own.get_slot(self._slots[index])

    def _compute_own_limits(self, index: int, payer: FeePayer = FeePayer.BUYER) -> OwnLimits:
        """Return the local prices at which each member does as well as with its supplier."""
        tariff, suppliers = self._tariffs[index], self._get_suppliers(index)
        if suppliers is not None:
            return suppliers.compute_limits(payer, tariff)
        return OwnLimits(*(np.full(len(self._members), end) for end in price_limits(payer, tariff)))

    def _cut_wh(self, cuts: Sequence[TradeCut]) -> list[int]:
        """Return each member's total curtailed energy, as seller or buyer."""
        cut_wh = [0] * len(self._members)
        for cut in cuts:
            for name in (cut.seller, cut.buyer):
                cut_wh[self._rows[name]] += cut.curtailed_wh
        return cut_wh

    def _outcome(self, own: object, remarks: Sequence[str] = ()) -> AgentResults:
        """Combine the mechanism's result with the home results and forecast errors."""
        return AgentResults(
            own=own,
            forecast=self._population.forecast_errors(),
            homes=self._population.homes(),
            remarks=tuple(remarks),
            paired=self._simulate_baseline(),
        )

    def _simulate_baseline(self) -> PairedEnergy:
        return simulate_baseline(
            self._scenario,
            self._profiles,
            self._tariffs,
            self._population,
            reruns_all=self._prices is not self._tariffs,
        )
