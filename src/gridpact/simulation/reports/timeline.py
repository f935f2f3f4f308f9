"""Time axis of a run's plots, in local time; a long run is aggregated by day."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from math import gcd, isnan

import polars as pl

from gridpact.core.model import RunResult, Scenario
from gridpact.core.text.times import offset_of, zone_of
from gridpact.core.units import SECONDS_PER_DAY, WH_PER_KWH
from gridpact.simulation.reports.export.columns import DELIVERED_WH, GRID_SLOTS, SLOTS
from gridpact.simulation.reports.export.tables import START, frame_of

SLOTS_DRAWN_MAX = 1344
"""Maximum number of slots drawn one by one (two weeks); longer runs are drawn by day."""
LOADING = "loading_max_percent"
_BY_DAY = "Each step is one day and shows mean tariffs; the CSV has every slot."


@dataclass(frozen=True, slots=True, eq=False)
class Timeline:
    """A run as steps on the time axis: slots, or whole days of a long run."""

    steps: pl.DataFrame
    """One row per step: its local start `at` in axis format, its `length_s` on the axis (where
    every day has 24 hours), and the plotted sums, extremes and time-weighted mean prices."""
    by_day: bool
    """Whether a step is a day."""
    axis_title: str
    note: str = ""
    """Note to the reader about the axis; often empty."""
    slots: pl.DataFrame = field(default_factory=pl.DataFrame)
    """`start_utc` of each slot, and `at` of its step."""

    @property
    def starts(self) -> list[str]:
        """Start of each step, in axis format."""
        return self.steps["at"].to_list()

    @property
    def lengths_s(self) -> list[int]:
        """Length of each step."""
        return self.steps["length_s"].to_list()

    @property
    def bounds(self) -> tuple[str, str]:
        """Start of the first step and end of the last, in axis format."""
        starts = self.starts
        return starts[0], later(starts[-1], self.lengths_s[-1])

    @property
    def unit_s(self) -> int:
        """Greatest common divisor of the step lengths."""
        return gcd(*self.lengths_s)

    @property
    def even(self) -> bool:
        """Whether all steps are of one length."""
        return len(set(self.lengths_s)) == 1

    def values(self, column: str, unit: int = 1) -> list[float | None]:
        """Return a column's value for each step, divided by `unit`."""
        # polars multiplies by the reciprocal, which may change the last digit
        return [None if value is None else value / unit for value in self.steps[column]]

    def kwh(self, column: str) -> list[float]:
        """Return a column of energies in kWh."""
        return [energy_wh / WH_PER_KWH for energy_wh in self.steps[column]]

    def sums(self, table: pl.DataFrame) -> pl.DataFrame:
        """Add up the rows of a table with `start_utc` that fall into each step."""
        rows = self.slots.join(table, on=START, how="left", maintain_order="left").drop(START)
        return rows.group_by("at", maintain_order=True).sum()


def axis_text(instant: datetime) -> str:
    """Format an instant for the time axis."""
    return f"{instant:%Y-%m-%d %H:%M:%S}"


def later(at: str, seconds: int) -> str:
    """Add seconds to a time in axis format.

    >>> later("2016-06-09 23:45:00", 900)
    '2016-06-10 00:00:00'
    """
    return axis_text(datetime.fromisoformat(at) + timedelta(seconds=seconds))


def timeline_of(result: RunResult) -> Timeline:
    """Return the timeline of a run."""
    return build_timeline(result.scenario, frame_of(result, SLOTS), frame_of(result, GRID_SLOTS))


def build_timeline(scenario: Scenario, slots: pl.DataFrame, grid: pl.DataFrame) -> Timeline:
    """Return the timeline of the tables `slots` and `grid_slots`.

    The axis cannot represent clock changes. Slots are therefore placed in the UTC offset at the
    start of the run, and a note says so if the offset changes. Daily steps are local calendar days.
    """
    zone = zone_of(scenario.time_zone)
    daily = scenario.slot_length_s == SECONDS_PER_DAY
    if daily or len(slots) > SLOTS_DRAWN_MAX:
        slots = slots.with_columns(at=pl.col("billing_day") + " 00:00:00")
        steps = _aggregate_steps(slots, grid).with_columns(length_s=SECONDS_PER_DAY)
        return Timeline(steps, True, "Day", "" if daily else _BY_DAY, slots.select(START, "at"))
    starts = [start.astimezone(zone) for start in slots[START]]
    fixed_zone = offset_of(starts[0])
    at = [axis_text(start.astimezone(fixed_zone)) for start in starts]
    slots = slots.with_columns(at=pl.Series(at))
    title, note = f"Local time ({scenario.time_zone})", ""
    if any(offset_of(start) != fixed_zone for start in starts):
        title = f"Time in {fixed_zone}"
        note = (
            f"Clocks in {scenario.time_zone} change during the run; the plots stay in {fixed_zone}."
        )
    return Timeline(_aggregate_steps(slots, grid), False, title, note, slots.select(START, "at"))


def _aggregate_steps(slots: pl.DataFrame, grid: pl.DataFrame) -> pl.DataFrame:
    """Aggregate slots by step; means are weighted by slot length."""
    grid = grid.select(START, "vm_min_pu", "vm_max_pu", LOADING)
    length = pl.col("length_s")
    retail, feed_in = (
        (pl.col(f"{name}_micro_per_kwh") * length).sum() / length.sum()
        for name in ("retail", "feed_in")
    )
    traded_wh = pl.col("traded_wh")
    is_solved = pl.col("vm_min_pu").is_not_null().all()
    return (
        slots.join(grid, on=START, how="left", maintain_order="left")
        .group_by("at", maintain_order=True)
        .agg(
            pl.col("length_s", "turnover_nano", "^.*_wh$").sum(),
            DELIVERED_WH.sum(),
            pl.when(is_solved).then(pl.min("vm_min_pu")),
            pl.when(is_solved).then(pl.max("vm_max_pu", LOADING)),
            retail_micro=retail,
            feed_in_micro=feed_in,
        )
        # nano per Wh is micro per kWh
        .with_columns(mean_micro=pl.when(traded_wh > 0).then(pl.col("turnover_nano") / traded_wh))
    )


def drop_missing(values: Iterable[float | None]) -> list[float]:
    """Return the values that are neither None nor NaN.

    >>> drop_missing([1.0, None, float("nan")])
    [1.0]
    """
    return [value for value in values if value is not None and not isnan(value)]
