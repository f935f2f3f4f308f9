"""The summary of a sweep as text: its combinations of values, its metrics, and a terminal table."""

from dataclasses import dataclass
from itertools import groupby
from textwrap import fill
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.text.amounts import real_text
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.simulation.comparison.statistics import ALL_MEMBERS, SHARE_MAX

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    import polars as pl

W_PER_KW = 1000
TERMINAL_ROWS_MAX = 24
TERMINAL_WIDTH = 80
LABELS_WIDTH_MAX = 54
"""Widest columns of values that leave room for cost and gain; wider ones are listed apart."""
GAP = "  "
PERIOD = "period"
"""Column of the table of runs with the simulated days, as text."""
PERIODS_NAMED_MAX = 3


class Estimate(NamedTuple):
    """The mean of a metric over seeds, and its confidence interval."""

    seeds: int
    mean: float | None
    low: float | None
    high: float | None


@dataclass(frozen=True, slots=True)
class Metric:
    """A metric of the summary, with the way in which it is shown."""

    name: str
    title: str
    unit: str
    """Unit in which it is shown; `{}` stands for the currency."""
    divisor: int
    digits: int


MEMBERS = Metric("members", "Members", "", 1, 0)
COST = Metric("cost_mean_nano", "Cost per member", "{}", NANO_PER_CURRENCY, 2)
COST_MEANING = (
    "Cost is what a member pays, less what it receives and the value of the energy that the run "
    "adds to its battery and cars."
)
COST_WITHOUT = Metric(
    "cost_without_market_mean_nano", "Cost without market", "{}", NANO_PER_CURRENCY, 2
)
GAIN = Metric("gain_mean_nano", "Gain per member", "{}", NANO_PER_CURRENCY, 2)
WORST = Metric("gain_min_nano", "Smallest gain", "{}", NANO_PER_CURRENCY, 2)
LOSING = Metric("losing_percent", "Who lose", "%", 1, 1)
GINI = Metric("gini", "Gini", "", 1, 2)
PEAK = Metric("import_peak_w", "Peak import", "kW", W_PER_KW, 1)
PEAK_WITHOUT = Metric("import_peak_without_market_w", "Without market", "kW", W_PER_KW, 1)
PEAK_CHANGE = Metric("import_peak_change_w", "Peak change", "kW", W_PER_KW, 1)


@dataclass(frozen=True, slots=True)
class Combination:
    """One combination of the varied values other than the seed."""

    values: tuple[str, ...]
    estimates: dict[tuple[str, str], Estimate]
    """Estimates by group and name of the metric."""

    @property
    def groups(self) -> list[str]:
        """Names of the groups that have members."""
        return list(dict.fromkeys(group for group, _ in self.estimates))

    @property
    def seeds(self) -> int:
        """Number of runs."""
        return self.estimates[ALL_MEMBERS, GAIN.name].seeds

    def scale(self, metric: Metric, group: str = ALL_MEMBERS) -> Estimate:
        """Return a metric's mean and interval in the unit that is shown."""
        seeds, *values = self.estimates.get((group, metric.name), Estimate(0, None, None, None))
        return Estimate(seeds, *(None if v is None else v / metric.divisor for v in values))

    def format(self, metric: Metric, group: str = ALL_MEMBERS) -> str:
        """Format a metric as its mean, followed by its interval if it has one."""
        return " ".join(self.format_parts(metric, group)).rstrip()

    def format_parts(self, metric: Metric, group: str = ALL_MEMBERS) -> tuple[str, str]:
        """Format a metric's mean and its interval; that of a share is not symmetric."""
        _, mean, low, high = self.scale(metric, group)
        text = real_text(mean, metric.digits)
        if mean is None or high is None or metric is MEMBERS:
            return text, ""
        if metric.name in SHARE_MAX:
            ends = (real_text(end, metric.digits) for end in (low, high))
            return text, "({}\N{EN DASH}{})".format(*ends)
        return text, f"± {real_text(high - mean, metric.digits)}"


def split_summary(summary: pl.DataFrame) -> tuple[list[str], list[Combination]]:
    """Return the varied fields other than the seed, and the combinations of their values."""
    count = summary.columns.index("group")
    combinations = [
        Combination(
            tuple(
                str(value).lower() if isinstance(value, bool) else str(value) for value in values
            ),
            {row[count : count + 2]: Estimate(*row[count + 2 :]) for row in rows},
        )
        for values, rows in groupby(summary.rows(), key=lambda row: row[:count])
    ]
    return summary.columns[:count], combinations


def describe_periods(runs: pl.DataFrame) -> str:
    """State the simulated period, which differs between runs if the days are varied."""
    periods = runs[PERIOD].unique(maintain_order=True).to_list()
    if len(periods) == 1:
        return f"Each run simulates {periods[0]}."
    if len(periods) <= PERIODS_NAMED_MAX:
        return f"The runs simulate different periods: {'; '.join(periods)}."
    return f"The runs simulate {len(periods):,} periods; see {PERIOD} in the table of runs."


def explain_intervals(combinations: Sequence[Combination]) -> str:
    """Explain the basis of the intervals, or why there are none."""
    if any(combination.scale(GAIN).mean is None for combination in combinations):
        return (
            "Figures are means over the seeds, with their 95 % confidence intervals, or n/a if a "
            "seed's run is missing. Repeat the sweep with all values and all seeds to fill them."
        )
    if (seeds := combinations[0].seeds) == 1:
        return "Each figure is from one run. Vary the seed to get confidence intervals."
    text = f"Figures are means over {seeds:,} seeds, with their 95 % confidence intervals."
    estimates = (c.scale(metric) for c in combinations for metric in (COST, GAIN, GINI, PEAK))
    if all(estimate.low == estimate.high for estimate in estimates):
        text += " The seed changes nothing here, so the intervals say nothing about uncertainty."
    return text


def format_summary(summary: pl.DataFrame, currency: str) -> str:
    """Return tables of all members' metrics, with each combination's intervals below its means.

    Metrics that do not fit the terminal's width continue in another table.
    """
    fields, combinations = split_summary(summary)
    shown = combinations[:TERMINAL_ROWS_MAX]
    labels, legend = _format_labels(fields, shown)
    tables = [labels]
    for metric in (COST, GAIN, LOSING, GINI, PEAK, PEAK_CHANGE):
        first, _, last = metric.title.rpartition(" ")
        cells = [part for combination in shown for part in combination.format_parts(metric)]
        column = _align([first, last, metric.unit.format(currency), *cells])
        if len(tables[-1][0] + column[0]) > TERMINAL_WIDTH + len(GAP):
            tables.append(labels)
        tables[-1] = [line + cell for line, cell in zip(tables[-1], column, strict=True)]
    parts = ["\n".join(filter(None, map(str.rstrip, table))) for table in tables]
    if len(combinations) > len(shown):
        parts[-1] += f"\nand {len(combinations) - len(shown):,} more"
    note = (
        f"{COST_MEANING} Gains and the change of the peak are against the same run without a "
        f"market. {explain_intervals(combinations)}"
    )
    return "\n\n".join(filter(None, [legend, *parts, fill(note, TERMINAL_WIDTH)]))


def _format_labels(
    fields: Sequence[str], combinations: Sequence[Combination]
) -> tuple[list[str], str]:
    """Return the start of each line of a table, and a legend if the rows have to be numbered."""

    def format_column(field: str, values: Iterable[str]) -> list[str]:
        table, _, key = field.rpartition(".")
        return _align(["", table, key, *(cell for value in values for cell in (value, ""))])

    columns = [
        format_column(field, (combination.values[index] for combination in combinations))
        for index, field in enumerate(fields)
    ]
    blank = [""] * (3 + 2 * len(combinations))  # three lines of headings, two for a combination
    lines = list(map("".join, zip(blank, *columns, strict=True)))
    if len(lines[0]) <= LABELS_WIDTH_MAX:
        return lines, ""
    numbers = [str(number) for number in range(1, len(combinations) + 1)]
    legend = (
        fill(
            ", ".join(map("=".join, zip(fields, combination.values, strict=True))),
            TERMINAL_WIDTH,
            initial_indent=f"{number:>2}{GAP}",
            subsequent_indent=f"  {GAP}",
        )
        for number, combination in zip(numbers, combinations, strict=True)
    )
    return format_column("Row", numbers), "\n".join(legend)


def _align(cells: Sequence[str]) -> list[str]:
    """Right-align the cells of a column, each followed by the gap to the next column."""
    width = max(map(len, cells))
    return [cell.rjust(width) + GAP for cell in cells]
