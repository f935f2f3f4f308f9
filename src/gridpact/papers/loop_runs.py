"""Runs of the closed loop, and the series that experiments draw from their simulated consensus."""

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from itertools import accumulate

from gridpact.consensus.engines import VOTERS_DEFAULT
from gridpact.consensus.raft import Profile
from gridpact.core.model import Scenario
from gridpact.core.model.consensus_policy import Offence
from gridpact.core.model.consensus_rounds import ConsensusRun
from gridpact.core.scratch import make_scratch_folder, remove_scratch_folder
from gridpact.lab.closed_loop.loop import ClosedLoop
from gridpact.lab.simulator.timed.replicas import SECOND_US
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import builtin_scenario


@dataclass(frozen=True, slots=True)
class LoopRun:
    """The consensus of one scenario with one seed."""

    scenario: Scenario
    consensus: ConsensusRun
    warnings: tuple[str, ...]
    """The settings of the consensus that had no effect."""

    @property
    def cumulative_commit_s(self) -> list[float]:
        """The commit time of all rounds until the end of each day, in simulated seconds."""
        days = self.consensus.days
        daily_us = (sum(row.commit.commit_us for row in day.rounds) for day in days)
        return [total_us / SECOND_US for total_us in accumulate(daily_us)]

    @property
    def wins(self) -> Counter[str]:
        """The number of rounds in which each leader's block was committed."""
        return Counter(row.commit.leader for row in self.consensus.rounds)

    def measure_misbehaving(self, offences: Collection[Offence] = tuple(Offence)) -> list[float]:
        """Return the percentage of each day's voting weight that such offenders hold."""
        percentages = []
        for number, day in enumerate(self.consensus.days):
            offenders = {n for kind in offences for n in self.scenario.list_offenders(kind, number)}
            weight = sum(day.weights.get(name, 0) for name in offenders)
            percentages.append(100 * weight / sum(day.weights.values()))
        return percentages


def load_seeds(name: str, seeds: int) -> list[Scenario]:
    """Return a built-in scenario with the seeds 1, 2 and so on."""
    return [builtin_scenario(name, seed=seed) for seed in range(1, seeds + 1)]


def create_voters(scenario: Scenario) -> ClosedLoop:
    """Return the voters of a scenario that names its engine and profile.

    Raises:
        InputError: the protocol cannot face the scenario's misconduct.
    """
    policy = scenario.consensus
    candidates = policy.validators or VOTERS_DEFAULT
    return ClosedLoop(scenario, str(policy.engine), Profile(str(policy.profile)), candidates)


def run_loop(scenario: Scenario) -> LoopRun:
    """Trade a scenario that names its engine and profile, on a ledger that is then deleted.

    Raises:
        InputError: the scenario's data are invalid, or its voters have no quorum.
    """
    voters = create_voters(scenario)
    folder = make_scratch_folder()
    try:
        run_scenario(scenario, folder / "ledger", keeps_series=False, voters=voters)
    finally:
        remove_scratch_folder(folder)
    return LoopRun(scenario, voters.build_result(), tuple(voters.list_warnings()))
