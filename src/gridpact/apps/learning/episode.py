"""One episode in integers: the slot loop of a study, steered by learners' decisions."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.apps.learning.slot_market import LedgerMarket
from gridpact.apps.learning.steering import SteeredQuoter, steer_homes
from gridpact.simulation.study.coverage import NotCoveredError, list_uncovered
from gridpact.simulation.study.loop import SlotLoop
from gridpact.simulation.study.market import ArrayMarket

if TYPE_CHECKING:
    from gridpact.apps.learning.steering import Decisions
    from gridpact.core.model import Profiles, Scenario
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.grid_operator import Lines
    from gridpact.simulation.study.loop import SlotMarket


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
    """

    def __init__(self, scenario: Scenario, profiles: Profiles, lines: Lines | None) -> None:
        self.scenario, self._profiles, self._lines = scenario, profiles, lines
        self.reasons = list_uncovered(scenario)
        """Reasons why the episode does not run on arrays; empty if it does."""
        self.script: list[Decisions] = []
        """The decisions of the slots so far."""
        zeros = np.zeros(len(scenario.members), np.int64)
        self.last = SlotOutcome(zeros, zeros, zeros, zeros, 0)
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
        market: SlotMarket = (LedgerMarket if self.reasons else ArrayMarket)(self.scenario)
        self.loop = SlotLoop(self.scenario, self._profiles, self._lines, quoter, market)

    def _catch_up(self) -> None:
        """Simulate each slot that has recorded decisions but has not been simulated yet."""
        loop = self.loop
        for decisions in self.script[loop.index :]:
            steer_homes(loop.population, loop.profiles.slots[loop.index].start_s, decisions)
            record = loop.step()
            ordered_wh, traded_wh, _, state = record.cleared
            self.last = SlotOutcome(
                record.amount_nano,
                ordered_wh,
                traded_wh,
                loop.metered_wh[:, loop.index - 1],
                state.turnover_nano // state.traded_wh if state.traded_wh else 0,
            )
