"""The time that weighted Raft saves in the closed loop. Source: [XIONG23], 5.2.2 and 5.2.3."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import cycle
from typing import TYPE_CHECKING, Self

import numpy as np

from gridpact.core.units import MS_PER_S
from gridpact.lab.simulator.timed.replicas import US_PER_MS
from gridpact.papers.loop_runs import LoopRun, load_seeds, run_loop
from gridpact.papers.page import Progress, Study, Table, percent
from gridpact.papers.plots import Line, Plot, draw_lines

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

SEEDS = 3
"""One for each of the paper's three scenarios."""
MEAN_DAYS = 5
"""Days of one point in the plot of the rounds, whose six lines would otherwise hide each other."""
OMITTED = "This run has no green certificates or carbon allowances."


@dataclass(frozen=True, slots=True)
class CommitTimes:
    """Commit times of the rounds that plain Raft has repeated with the same leader, by day."""

    seed: int
    rounds: FloatArray
    """Number of such rounds; at least one."""
    weighted_ms: FloatArray
    """The sum of their times."""
    plain_ms: FloatArray

    @classmethod
    def from_run(cls, run: LoopRun) -> Self:
        """Sum the repeated rounds of each day."""
        sums = []
        for day in run.consensus.days:
            pairs = [
                (row.commit.commit_us, row.baseline.commit_us) for row in day.rounds if row.baseline
            ]
            sums.append((len(pairs), *np.sum(pairs, axis=0) / US_PER_MS))
        return cls(run.scenario.seed, *np.transpose(sums))

    @property
    def quarter_days(self) -> int:
        """The number of days in a quarter of the run."""
        return len(self.rounds) // 4

    @property
    def first_and_last_ms(self) -> tuple[float, float]:
        """The mean time of a weighted round in the run's first quarter, and in its last."""
        first, last = (
            float(self.weighted_ms[days].sum() / self.rounds[days].sum())
            for days in (slice(self.quarter_days), slice(-self.quarter_days, None))
        )
        return first, last

    def measure_saving(self, days: int | None = None) -> float:
        """Return the share of plain Raft's time that is saved on the first days, or on all."""
        return 1 - float(self.weighted_ms[:days].sum() / self.plain_ms[:days].sum())


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Run the scenario `xiong23` with each seed, and the first again without participation."""
    scenarios = load_seeds("xiong23", seeds)
    scenarios.append(replace(scenarios[0], participation_permille=0))
    results = []
    for scenario in scenarios:
        results.append(CommitTimes.from_run(run_loop(scenario)))
        progress(len(results), len(scenarios))
    return build_study(results[:-1], results[-1])


def build_study(runs: Sequence[CommitTimes], control: CommitTimes) -> Study:
    """Draw the paper's figures 1 to 6 and its tables 5 to 7."""
    parts: list[Plot | Table] = [*_draw_plots(runs), _tabulate_totals(runs)]
    numbers = {"runs": runs, "without_participation": [control]}
    return Study("closed-loop", "Weighted Raft in the closed loop", "", parts, numbers)


def _draw_plots(runs: Sequence[CommitTimes]) -> list[Plot]:
    each_round, totals = [], []
    for run, colour in zip(runs, cycle("abcde")):
        days = range(1, len(run.rounds) + 1)
        starts = np.arange(0, len(days), MEAN_DAYS)
        rounds = np.add.reduceat(run.rounds, starts)
        for kind, times_ms in (("weighted", run.weighted_ms), ("plain", run.plain_ms)):
            name, is_plain = f"{kind}, seed {run.seed}", kind == "plain"
            means_ms = (np.add.reduceat(times_ms, starts) / rounds).tolist()
            totals_s = (times_ms.cumsum() / MS_PER_S).tolist()
            each_round.append(Line(name, days[::MEAN_DAYS], means_ms, colour, dashed=is_plain))
            totals.append(Line(name, days, totals_s, colour, dashed=is_plain))
    return [
        draw_lines(
            "round-time",
            "Time of one consensus round",
            "Plain Raft always waits for the same replies. Weighted Raft gets faster, because the "
            "members that reply first gain weight. Seeds with different links stand for the "
            f"paper's three leaders, and each point is the mean of {MEAN_DAYS} days. {OMITTED}",
            ("day", "commit time (ms)"),
            each_round,
        ),
        draw_lines(
            "total-time",
            "Total consensus time",
            "Weighted Raft (solid) begins like plain Raft (dashed), and the gap between them "
            "widens. The sums cover the one or two rounds of each day that both have committed. "
            + OMITTED,
            ("day", "total commit time (s)"),
            totals,
        ),
    ]


def _tabulate_totals(runs: Sequence[CommitTimes]) -> Table:
    rows = [
        (
            str(run.seed),
            str(days),
            f"{run.plain_ms[:days].sum() / MS_PER_S:.2f}",
            f"{run.weighted_ms[:days].sum() / MS_PER_S:.2f}",
            percent(run.measure_saving(days)),
        )
        for run in runs
        for days in (run.quarter_days, 2 * run.quarter_days, 3 * run.quarter_days, len(run.rounds))
    ]
    return Table(
        "Total time with plain and weighted Raft",
        ("seed", "days", "plain (s)", "weighted (s)", "saved"),
        rows,
        "These are the totals of figures 4 to 6. The saved share grows with the days.",
    )
