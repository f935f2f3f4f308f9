"""Tables of the gains in a sweep by member and group, and their means over seeds."""

from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

import polars as pl

from gridpact.apps.api.sweep_table import (
    ENERGY_CHANGE,
    EQUIPMENT,
    INPUTS,
    NO_BAND,
    SweepTable,
    write_table,
)
from gridpact.apps.api.sweep_warnings import (
    SEED,
    describe_changed_readings,
    describe_unsolved_runs,
    describe_violations,
    list_setting_warnings,
)
from gridpact.core.files import write_atomically
from gridpact.core.output_files import replace_output
from gridpact.simulation.comparison.final_energy import describe_final_energy
from gridpact.simulation.comparison.metrics import UNEQUAL_TERMS
from gridpact.simulation.comparison.statistics import (
    ALL_MEMBERS,
    SHARE_MAX,
    compute_margin_factor,
    compute_share_interval,
    describe_gains,
)
from gridpact.simulation.reports.baseline import (
    PAIRED_COLUMNS,
    RESERVE_TOLERANCE_WH,
    UNPRICED,
)

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

MARKET_FIELDS = ("market", "market.mechanism")
PAGE = "index.html"
TABLES = ("members", "groups", "summary", "member_summary")
COSTS = {"cost_mean_nano": "total_nano", "cost_without_market_mean_nano": "without_market_nano"}
"""Metrics of cost, each with the members' column to which `ENERGY_CHANGE` is added."""
GROUP_METRICS = ("members", "gain_mean_nano", "gain_min_nano", "losing_percent", "gini", *COSTS)
PEAK_METRICS = ("import_peak_w", "import_peak_without_market_w", "import_peak_change_w")


@dataclass(frozen=True, slots=True)
class SweepGains:
    """The results of `gridpact.sweep_gains`. Each table begins with the varied fields."""

    runs: pl.DataFrame
    """One row per run, as `gridpact.sweep` returns it."""
    members: pl.DataFrame
    """One row per run and member; `difference_nano` is the member's gain."""
    groups: pl.DataFrame
    """One row per run and group: mean and smallest gain, share who lose, Gini, and mean cost."""
    summary: pl.DataFrame
    """One row per group and metric, with its mean and 95 % confidence interval over the seeds."""
    member_summary: pl.DataFrame
    """One row per member, with the mean of its gain and its interval over the seeds."""
    name: str
    """Name of the scenario."""
    currency: str
    fields: tuple[str, ...] = ()
    """The varied fields."""

    def __repr__(self) -> str:
        lines = [f"SweepGains of {self.name!r}, in {self.currency}, with the tables:"]
        for name in ("runs", *TABLES):
            table = getattr(self, name)
            lines.append(f"  .{name}: {table.height:,} rows, {table.width} columns")
        return "\n".join(lines)

    @property
    def warning(self) -> str:
        """Notes on settings, the grid, baselines, unmet needs and price bands; may be empty."""
        notes = (
            *list_setting_warnings(self.runs, self.fields, self.currency),
            describe_unsolved_runs(self.runs),
            describe_violations(self.runs),
            self._describe_baselines(),
            describe_final_energy(self.runs, self.fields),
            describe_changed_readings(self.runs, self.currency),
            self._describe_unmet_needs(),
            self._describe_missing_bands(),
        )
        return " ".join(filter(None, notes))

    def _describe_baselines(self) -> str:
        """Warn of the fields that change the members' total without a market."""
        markets = [field for field in self.fields if field in MARKET_FIELDS]
        settings = [field for field in self.fields if field not in (SEED, *markets)]
        notes = []
        if markets and self._changes_baseline(markets):
            notes.append(
                "The markets are not compared on equal terms: even without trading, their bills "
                f"differ (without_market_nano plus final_energy_nano in the table of runs). "
                f"{UNEQUAL_TERMS}"
            )
        if changing := [field for field in settings if self._changes_baseline([field])]:
            notes.append(
                "The baselines differ: the cost without a market changes with "
                f"{' and '.join(changing)}. A larger gain can come with a higher cost, so "
                "compare these settings by cost, not by gain."
            )
        return " ".join(notes)

    def _changes_baseline(self, fields: Sequence[str]) -> bool:
        """Return whether runs that differ only in these fields have different baselines."""
        others = [field for field in self.fields if field not in fields]
        # The value of the final energy depends on the market, and is on no bill of the paired run.
        bills = pl.col("without_market_nano") + pl.col("final_energy_nano")
        totals = bills.drop_nulls().n_unique()
        counts = self.runs.group_by(others).agg(totals) if others else self.runs.select(totals)
        return (counts["without_market_nano"] > 1).any()

    def _describe_missing_bands(self) -> str:
        counts = self.runs[NO_BAND].to_list()
        if not any(counts):
            return ""
        return (
            f"In {sum(map(bool, counts)):,} of {len(counts):,} runs, members cannot trade in up to "
            f"{max(counts):,} of the slots, because retail does not exceed feed-in plus the "
            f"network fee. See {NO_BAND} in the table of runs."
        )

    def _describe_unmet_needs(self) -> str:
        """Describe the runs whose gains rest partly on unmet needs or on stored heat."""
        more = {name: pl.col(name) - pl.col(PAIRED_COLUMNS[name]) for name in UNPRICED}
        has_unmet_needs = (more["missing_wh"] > 0) | (more["cold_mkh"] > 0)
        has_less_heat = more["heat_left_wh"] < -RESERVE_TOLERANCE_WH
        count = len(self.runs.filter(has_unmet_needs | has_less_heat))
        if not count:
            return ""
        return (
            f"In {count:,} of {len(self.runs):,} runs, the market leaves more energy missing or "
            "homes colder, which lowers bills and counts as gain. "
            f"Compare {', '.join(UNPRICED)} in the table of runs with their values without a "
            "market."
        )

    def write_page(self, folder: str | Path) -> Path:
        """Write an offline page with charts and tables, and return its path.

        Raises:
            StoreError: the page could not be written.
        """
        from gridpact.simulation.comparison.sweep_page import render_sweep

        page = render_sweep(self.runs, self.summary, self.name, self.currency, self.warning)
        with replace_output(Path(folder), "sweep page") as aside:
            write_atomically(aside / PAGE, page.encode(errors="replace"))
        return Path(folder) / PAGE


def collect_gains(table: SweepTable, name: str, currency: str) -> SweepGains:
    """Build all tables from the finished runs of a sweep."""
    runs = table.frame
    # A field that replaces all [[participant]] tables must not clash with the members' column.
    labelled = runs.rename({"participant": "participants"}, strict=False)
    fields = labelled.columns[: len(table.fields)]
    frames = table.read_members()
    labelled = labelled.filter(pl.col(INPUTS).is_in(list(frames)))
    labels = labelled.select(*fields, INPUTS)

    def add_fields(frame: pl.DataFrame) -> pl.DataFrame:
        return labels.join(frame, on=INPUTS, maintain_order="left_right").drop(INPUTS)

    members = pl.concat(
        [frame.with_columns(pl.lit(inputs).alias(INPUTS)) for inputs, frame in frames.items()]
    )
    kinds = [column for column in EQUIPMENT if members[column].any()]
    rows = [
        {INPUTS: inputs, "group": group, **_describe_group(group_members)}
        for inputs, frame in frames.items()
        for group, group_members in _split_groups(frame, kinds)
        if len(group_members)
    ]
    groups = add_fields(pl.DataFrame(rows, schema_overrides={"gini": pl.Float64}))
    members = add_fields(members)
    # The change is taken run by run, so that its interval is that of paired differences.
    peaks = labelled.with_columns(
        group=pl.lit(ALL_MEMBERS),
        import_peak_change_w=pl.col("import_peak_w") - pl.col("import_peak_without_market_w"),
    )
    settings = [field for field in fields if field != SEED]
    seeds = runs[SEED].n_unique() if SEED in fields else 1
    summary = pl.concat(
        [
            _average_over_seeds(groups, [*settings, "group"], GROUP_METRICS, seeds),
            _average_over_seeds(peaks, [*settings, "group"], PEAK_METRICS, seeds),
        ]
    )
    member_keys = [*settings, "participant"]
    member_summary = _average_over_seeds(members, member_keys, ["difference_nano"], seeds)
    if settings:
        summary = summary.sort(settings, maintain_order=True)
    varied = tuple(runs.columns[: len(table.fields)])
    return SweepGains(runs, members, groups, summary, member_summary, name, currency, varied)


def write_gains(gains: SweepGains, folder: Path) -> None:
    """Write the tables that follow from the runs, and the page.

    Raises:
        StoreError: writing failed; the runs are intact.
    """
    with replace_output(folder, "sweep") as aside:
        for name in TABLES:
            write_table(aside / f"{name}.parquet", getattr(gains, name))
    gains.write_page(folder)


def _split_groups(
    members: pl.DataFrame, kinds: Sequence[str]
) -> Iterator[tuple[str, pl.DataFrame]]:
    """Yield the name and the members of each group of a run. Groups overlap."""
    yield ALL_MEMBERS, members
    for column in kinds:
        yield f"with {EQUIPMENT[column]}", members.filter(members[column])
        yield f"without {EQUIPMENT[column]}", members.filter(~members[column])
    for group in sorted(set(members["group"].drop_nulls())):
        yield group, members.filter(members["group"].eq_missing(group))


def _describe_group(members: pl.DataFrame) -> dict[str, object]:
    """Return the `GROUP_METRICS` of some members of a run."""
    # The amount without the market already has the difference between both runs' final energy.
    change_nano = sum(members[ENERGY_CHANGE])
    costs = {
        name: -(sum(members[column]) + change_nano) / len(members) for name, column in COSTS.items()
    }
    return {**describe_gains(members["difference_nano"].to_list()), **costs}


def _average_over_seeds(
    frame: pl.DataFrame, keys: Sequence[str], metrics: Sequence[str], seeds: int
) -> pl.DataFrame:
    """Return the mean and confidence interval of each metric over the rows with equal keys.

    The sample is the seeds, never the members: those of one run depend on each other. A mean is
    empty unless all `seeds` have a value, because the missing runs may be the worst ones.
    """
    value = pl.col("value")
    moments = (
        frame.select(*keys, pl.col(metrics).cast(pl.Float64))
        .unpivot(list(metrics), index=list(keys), variable_name="metric")
        .group_by(*keys, "metric", maintain_order=True)
        .agg(seeds=value.count().cast(pl.Int64), mean=value.mean(), deviation=value.std())
        .with_columns(mean=pl.when(pl.col("seeds") == seeds).then("mean"))
    )
    rows = moments.select("metric", "seeds", "mean", "deviation").iter_rows()
    ends = [_compute_interval(*row) for row in rows]
    intervals = pl.DataFrame(ends, {"low": pl.Float64, "high": pl.Float64}, orient="row")
    return moments.drop("deviation").hstack(intervals)


def _compute_interval(
    metric: str, seeds: int, mean: float | None, deviation: float
) -> tuple[float, float] | tuple[None, None]:
    if mean is None or (factor := compute_margin_factor(seeds)) is None:
        return None, None
    margin = deviation * factor
    if metric in SHARE_MAX:
        return compute_share_interval(mean, margin, SHARE_MAX[metric])
    return mean - margin, mean + margin
