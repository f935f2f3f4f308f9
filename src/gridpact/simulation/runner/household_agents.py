"""Members whose homes forecast and plan: what simulated members of most markets have in common."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.simulation.runner.market_agents import MemberMeter, Outcome
from gridpact.simulation.runner.population import Population

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices, TradeCut
    from gridpact.simulation.runner.outbox import Outbox


class HomePlayers:
    """Part of `Players` that does not depend on how a market trades.

    Args:
        scenario, profiles, prices, outbox: as `Players` has them; homes plan on these prices.
    """

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        self._scenario, self._slots, self._prices = scenario, profiles.slots, prices
        self._members, self._outbox = scenario.members, outbox
        self._rows = {one.participant_id: row for row, one in enumerate(scenario.members)}
        self._population = Population(scenario, profiles, prices)
        self.meters = [MemberMeter(row, one.meter_id) for row, one in enumerate(scenario.members)]
        self.metered_wh = self._population.metered_wh
        self.substitute_wh = self._population.naive_wh
        self._expected_wh: list[int] = []
        """Net energy by member in the slot that is traded, until its delivery."""
        self._today = range(0)
        """Slots of the day that is traded."""

    @staticmethod
    def prepare() -> None:
        """Do nothing: most markets have no solver to load."""

    def begin_day(self, first: int, end: int) -> None:
        """Forecast the day and let every home plan it."""
        self._today = range(first, end)
        self._population.begin_day(first, end)

    def _cut_wh(self, cuts: Sequence[TradeCut]) -> list[int]:
        """Add up what the grid could not carry of each member's trades."""
        cut_wh = [0] * len(self._members)
        for cut in cuts:
            for name in (cut.seller, cut.buyer):
                cut_wh[self._rows[name]] += cut.curtailed_wh
        return cut_wh

    def _outcome(self, own: object, remarks: Sequence[str] = ()) -> Outcome:
        """Add what homes did, and how good forecasts were."""
        return Outcome(
            own=own,
            forecast=self._population.forecast_errors(),
            homes=self._population.homes(),
            remarks=tuple(remarks),
        )
