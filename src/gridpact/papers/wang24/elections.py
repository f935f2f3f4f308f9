"""Malicious delegates in the closed loop, where scores come from trades and bans from votes."""

from collections.abc import Collection
from dataclasses import dataclass
from statistics import fmean
from typing import Self

from gridpact.core.model.consensus_policy import Offence
from gridpact.papers.loop_runs import LoopRun, load_seeds, run_loop
from gridpact.papers.page import Progress, Study

SEEDS = 3


@dataclass(frozen=True, slots=True)
class Seats:
    """The outcome of one run's elections. Malicious members are those that propose wrong blocks."""

    malicious_percent: list[float]
    """Their share of each day's delegates."""
    population_percent: float
    """Their share of all candidates, which is what a lottery would give them."""
    replaced_per_day: float
    """Mean number of malicious leaders that were replaced and banned."""
    rounds_per_day: float
    wrong_blocks: int
    """Number of wrong blocks that were committed."""
    mean_scores: dict[str, float]
    """The mean composite score, in points, of `honest` members, of malicious ones that `deliver`
    like the honest, and of those that also `default`."""

    @classmethod
    def from_run(cls, run: LoopRun) -> Self:
        """Evaluate a run whose offenders are the same on all days."""
        days, rounds = run.consensus.days, run.consensus.rounds
        candidates = {row.member for row in days[0].standings}
        malicious = run.scenario.list_offenders(Offence.WRONG_BLOCK, 0)
        defaulters = run.scenario.list_offenders(Offence.DEFAULT, 0)

        def average_score(members: Collection[str]) -> float:
            # Nobody has a score on the first day.
            rows = (row for day in days[1:] for row in day.standings)
            return fmean(row.wang24 for row in rows if row.member in members)

        groups = {
            "honest": candidates - malicious,
            "deliver": malicious - defaulters,
            "default": defaulters,
        }
        return cls(
            run.measure_misbehaving([Offence.WRONG_BLOCK]),
            100 * len(malicious) / len(candidates),
            sum(name in malicious for row in rounds for name in row.commit.replaced) / len(days),
            len(rounds) / len(days),
            sum(row.commit.is_wrong for row in rounds),
            {name: average_score(members) for name, members in groups.items()},
        )


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Run the scenario `wang24` with each seed."""
    runs = []
    for scenario in load_seeds("wang24", seeds):
        runs.append(Seats.from_run(run_loop(scenario)))
        progress(len(runs), seeds)
    return Study("closed-loop", "Malicious delegates in the closed loop", "", [], {"runs": runs})
