"""Tables, plots and the page that compare several scores and protocols in the closed loop."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import cycle, zip_longest

import numpy as np
import plotly.graph_objects as go
import polars as pl

from gridpact.core.text.amounts import counted
from gridpact.core.units import MS_PER_S
from gridpact.papers.loop_runs import LoopRun
from gridpact.papers.notebook_plots import convert_plot
from gridpact.papers.page import Study, Table, short
from gridpact.papers.plots import COLOURS, Line, Plot, draw_lines
from gridpact.simulation.reports.page.plots import escape_label

Runs = Mapping[str, Sequence[LoopRun]]
"""The runs of each variant, one for each seed."""
_MEANS = {
    "commit_ms": "commit (ms)",
    "saving_percent": "saving (%)",
    "messages": "messages",
    "leaders": "leaders",
    "replaced_leaders": "replaced",
    "late_orders": "late orders",
    "misbehaving_percent": "offenders' votes (%)",
}
"""The columns that the summary averages over the seeds, with their headings on the page."""


@dataclass(frozen=True, slots=True, repr=False)
class ConsensusComparison:
    """The results of `compare_consensus`. All times are simulated."""

    summary: pl.DataFrame
    """One row per `variant`, with the means of `runs` over the seeds."""
    runs: pl.DataFrame
    """One row per `variant` and `seed`, with its `engine`, `profile` and `score`. `commit_ms` and
    `messages` are means per round, and `misbehaving_percent` is the mean of `days`. `leaders`
    counts different members, `replaced_leaders` failed turns, and `late_orders` missed gates.
    `saving_percent` is the commit time saved over the protocol's `baseline`, if it has one."""
    days: pl.DataFrame
    """One row per `variant`, `seed` and `billing_day`. `cumulative_commit_s` sums all rounds so
    far. `misbehaving_percent` is the share of the voting weight of members that default, are
    offline or propose wrong blocks on that day."""
    leaders: pl.DataFrame
    """One row per `variant`, `seed` and `leader`, with the number of rounds that it `wins`."""
    figures: dict[str, go.Figure]
    """The Plotly figures `commit-time`, `wins` and `misbehaving`, which a notebook displays."""

    def __repr__(self) -> str:
        return repr(self.summary)

    def _repr_html_(self) -> str:
        return self.summary._repr_html_()


def compare_runs(own: Runs, papers: Runs) -> ConsensusComparison:
    """Tabulate and plot a user's variants beside those of the papers."""
    runs, days, leaders = [], [], []
    for variant, variant_runs in {**own, **papers}.items():
        for run in variant_runs:
            key = {"variant": variant, "seed": run.scenario.seed}
            runs.append(key | _summarise_run(run))
            series = run.consensus.days, run.cumulative_commit_s, run.measure_misbehaving()
            days += [
                key
                | {"billing_day": day.day, "cumulative_commit_s": total_s}
                | {"misbehaving_percent": misbehaving}
                for day, total_s, misbehaving in zip(*series, strict=True)
            ]
            leaders += [key | {"leader": name, "wins": n} for name, n in run.wins.most_common()]
    frame = pl.DataFrame(runs, schema_overrides={"saving_percent": pl.Float64})
    return ConsensusComparison(
        frame.group_by("variant", maintain_order=True).agg(pl.col(list(_MEANS)).mean()),
        frame,
        pl.DataFrame(days),
        pl.DataFrame(leaders),
        {plot.figure.name: convert_plot(plot) for plot in _draw_plots(own, papers)},
    )


def _summarise_run(run: LoopRun) -> dict[str, object]:
    rounds = run.consensus.rounds
    return {
        "engine": run.consensus.protocol,
        "profile": run.consensus.profile,
        "score": run.consensus.score,
        "baseline": run.consensus.baseline,
        "saving_percent": run.consensus.saving_percent,
        "commit_ms": MS_PER_S * run.cumulative_commit_s[-1] / len(rounds),
        "messages": sum(row.commit.messages for row in rounds) / len(rounds),
        "leaders": len(run.wins),
        "replaced_leaders": sum(len(row.commit.replaced) for row in rounds),
        "late_orders": sum(row.late_orders for row in rounds),
        "misbehaving_percent": float(np.mean(run.measure_misbehaving())),
    }


def _rank_wins(run: LoopRun) -> list[float]:
    """Return the leaders' percentages of the rounds, from the largest down to a final zero."""
    wins = run.wins
    return [100 * count / wins.total() for _, count in wins.most_common()] + [0]


def _draw_plots(own: Runs, papers: Runs) -> list[Plot]:
    def average(measure: Callable[[LoopRun], Sequence[float]]) -> list[Line]:
        lines = []
        for (name, runs), colour in zip({**own, **papers}.items(), cycle(COLOURS)):
            means = np.mean(list(zip_longest(*map(measure, runs), fillvalue=0)), axis=1).tolist()
            xs = range(1, len(means) + 1)
            label = escape_label(name)
            lines.append(Line(label, xs, means, colour, dashed=name in papers, marks=len(xs) == 1))
        return lines

    return [
        draw_lines(
            "commit-time",
            "Cumulative commit time",
            "A flatter line means less time in consensus. The time also depends on the links of "
            "each variant's leaders, on leaders that fail, and on Raft's additional rounds for "
            "participation points.",
            ("day", "simulated seconds"),
            average(lambda run: run.cumulative_commit_s),
        ),
        draw_lines(
            "wins",
            "Leaders' wins",
            "The members are sorted by the rounds that they led. A steep line means that few "
            "members lead, and a flat one that many take turns.",
            ("leader, by rank", "share of the rounds (%)"),
            average(_rank_wins),
        ),
        draw_lines(
            "misbehaving",
            "Share of misbehaving voters",
            "The voting weight of the members that default, are offline or propose wrong blocks. "
            "A falling line means that scores or bans take their votes away.",
            ("day", "share of the voting weight (%)"),
            average(LoopRun.measure_misbehaving),
        ),
    ]


def build_page(comparison: ConsensusComparison, own: Runs, papers: Runs, scenario: str) -> Study:
    """Return the page of these runs' comparison, on the scenario with this name."""
    seeds = counted(comparison.runs["seed"].n_unique(), "seed")
    setups = comparison.runs.unique("variant", maintain_order=True)
    setup_rows = setups.select("variant", "engine", "profile", "score").rows()
    means = comparison.summary.fill_null(np.nan)  # `short` shows these as n/a.
    rows = [(name, *map(short, values)) for name, *values in means.rows()]
    saving = (
        "The saving compares a protocol with its paper's baseline on the same rounds: weighted "
        "Raft with plain Raft under the same leader, SDBFT with PBFT, and DPoS by score with "
        "classic DPoS. Judge a score for Raft by this column, because the row raft elects other "
        "leaders, whose links may be faster or slower. The saving leaves out rounds in which a "
        "leader failed, whereas the commit time includes them."
    )
    table = Table("Results", ("variant", *_MEANS.values()), rows, saving)
    setup = Table("The variants", ("variant", "engine", "profile", "score"), setup_rows)
    return Study(
        "consensus-comparison",
        f"Scores and protocols in {scenario}",
        "Each variant ran the scenario with the same members and the same simulated "
        f"network. All values are means over {seeds}, and commit time and messages "
        "are per round. Solid lines are your variants, and dashed ones are for comparison.",
        [table, *_draw_plots(own, papers), setup],
        {name: getattr(comparison, name).to_dicts() for name in ("runs", "days", "leaders")},
    )
