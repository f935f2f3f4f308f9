"""One episode in integers: the slot loop of a study, steered by learners' decisions."""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.apps.api.training.funds import FundsBound
from gridpact.apps.api.training.slot_market import LedgerMarket
from gridpact.apps.api.training.steering import SteeredQuoter, steer_homes
from gridpact.core.model import Settlement
from gridpact.simulation.study.coverage import NotCoveredError, list_uncovered
from gridpact.simulation.study.loop import SlotLoop
from gridpact.simulation.study.market import ArrayMarket

if TYPE_CHECKING:
    from gridpact.apps.api.training.steering import Decisions
    from gridpact.core.model import Profiles, Scenario
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.grid_operator import GridOperator


class SlotOutcome(NamedTuple):
    """Result of a slot. Arrays have one entry per member; positive energy is sold or exported."""

    amount_nano: IntArray
    """Settled amount; positive if the member receives it."""
    ordered_wh: IntArray
    traded_wh: IntArray
    metered_wh: IntArray
    price_micro_per_kwh: int
    """Mean price of all trades; 0 if there were none."""


class Episode:
    """Runs a scenario slot by slot: on the array engine if possible, else by the ledger's rules.

    Args:
        scenario: a scenario for which `list_unsupported` is empty.
        profiles: its load and generation.
        lines: its network, if it has one.
        skips_late: whether to omit late readings for as long as they cannot change a result.
    """

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        lines: GridOperator | None,
        *,
        skips_late: bool,
    ) -> None:
        self.scenario, self._profiles, self._lines = scenario, profiles, lines
        self.reasons = list_uncovered(scenario)
        """Reasons why the episode does not run on arrays; empty if it does."""
        self.skips_late = (
            skips_late
            and scenario.metering.late_permille > 0
            and scenario.settlement is Settlement.METERED
        )
        self.script: list[Decisions] = []
        """The decisions of the slots so far."""
        zeros = np.zeros(len(scenario.members), np.int64)
        self.last = SlotOutcome(zeros, zeros, zeros, zeros, 0)
        self._funds: FundsBound | None = None
        self._restart()

    def step(self, decisions: Decisions) -> SlotOutcome:
        """Trade, deliver and settle the next slot."""
        self.script.append(decisions)
        try:
            self._catch_up()
        except NotCoveredError as error:
            self.reasons = [str(error)]
            self._restart()
            self._catch_up()
        return self.last

    def _restart(self) -> None:
        quoter = SteeredQuoter(self.scenario, self._profiles)
        quoter.script, quoter.only_to_match = self.script, True
        scenario, self._funds = self.scenario, None
        market = LedgerMarket(scenario) if self.reasons else ArrayMarket(scenario)
        if self.skips_late and not self.reasons:
            scenario = replace(scenario, metering=replace(scenario.metering, late_permille=0))
        self.loop = SlotLoop(scenario, self._profiles, self._lines, quoter, market)
        if self.skips_late and isinstance(market, ArrayMarket):
            self._funds = FundsBound(self.loop, market)

    def _catch_up(self) -> None:
        """Simulate each slot that has recorded decisions but has not been simulated yet."""
        while (loop := self.loop).index < len(self.script):
            decisions = self.script[loop.index]
            steer_homes(loop.population, loop.profiles.slots[loop.index].start_s, decisions)
            record = loop.step()
            if self._funds is not None and not self._funds.covers(record):
                self.skips_late = False
                self._restart()
                continue
            ordered_wh, traded_wh, _, state = record.cleared
            self.last = SlotOutcome(
                record.amount_nano,
                ordered_wh,
                traded_wh,
                loop.metered_wh[:, loop.index - 1],
                state.turnover_nano // state.traded_wh if state.traded_wh else 0,
            )
