"""HTML page of traced snapshots: carbon over time, an intensity map and power flows."""

from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.files import write_atomically
from gridpact.core.model.carbon import LoadKind, SourceKind
from gridpact.core.output_files import replace_output
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.series import TracedPart
from gridpact.simulation.reports.carbon.figures import G_PER_T, map_figure, sankey_figure
from gridpact.simulation.reports.carbon.tables import over_time
from gridpact.simulation.reports.carbon.timeline import (
    COLOURS,
    intensity_figure,
    mix_figure,
    store_figure,
    timeline_at,
)
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import plot
from gridpact.simulation.reports.timeline import SLOTS_DRAWN_MAX, axis_text

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, FlowNetwork, IntArray
    from gridpact.simulation.reports.page.plots import Figure

PAGE = "carbon.html"
APART_MAX = 40
"""Maximum number of sources or buses that are plotted individually. Above it, sources are grouped
by kind and buses reduced to minimum, mean and maximum, which bounds the memory use."""
KIND_NAMES = {
    SourceKind.GENERATION: "Generation",
    SourceKind.IMPORT: "Import",
    SourceKind.STORE: "Storage",
}


class CarbonRecord:
    """Collects the source mix and intensities for the carbon page from batches of snapshots."""

    def __init__(self, network: FlowNetwork, hours: float) -> None:
        """Start without snapshots."""
        self.network = network
        self.hours = hours
        self.snapshots = 0
        self.one: TracedPart | None = None
        """Copy of the snapshot in which the bus intensities differ most."""
        self._spread = -1.0
        self._parts: list[list[np.ndarray]] = []
        """Per part: starts, source power, intensities, and any storage intensity and content."""
        self.store_ids: tuple[str, ...] = ()

    def add(self, part: TracedPart) -> None:
        """Add a batch of traced snapshots; of an intensity range, the upper bound is plotted."""
        self.snapshots += len(part.high.flow.p_source_mw)
        lowest, highest = _find_row_extremes(part.high.bus_t_per_mwh)
        spread = np.where(np.isfinite(lowest), highest - lowest, 0.0)
        index = int(spread.argmax())
        if spread[index] > self._spread:
            self._spread = float(spread[index])
            self.one = _copy_snapshot(part, index)
        if part.start_s is None:
            return
        self._parts.append([part.start_s, self._mix(part), G_PER_T * self._intensity(part)])
        if part.stores is not None:
            self.store_ids = part.stores.store_ids
            stores = part.stores
            self._parts[-1] += [G_PER_T * stores.high_t_per_mwh, 1e6 * stores.energy_mwh]

    def _mix(self, part: TracedPart) -> FloatArray:
        power = part.high.flow.p_source_mw
        if power.shape[1] <= APART_MAX:
            return power
        kinds = [power[:, self.network.source_kind == kind].sum(axis=1) for kind in KIND_NAMES]
        return np.column_stack(kinds)

    @property
    def mix_names(self) -> list[str]:
        """Column names of the source mix."""
        ids = self.network.source_ids
        return list(ids) if len(ids) <= APART_MAX else list(KIND_NAMES.values())

    def _intensity(self, part: TracedPart) -> FloatArray:
        rho = part.high.bus_t_per_mwh
        if rho.shape[1] <= APART_MAX:
            return rho
        consumed = self.network.load_kind == LoadKind.CONSUMPTION
        carbon = part.high.load_t_per_h[:, consumed].sum(axis=1)
        power = part.high.flow.p_load_mw[:, consumed].sum(axis=1)
        mean = np.divide(carbon, power, out=np.full_like(carbon, np.nan), where=power > 0.0)
        lowest, highest = _find_row_extremes(rho)
        statistics = np.column_stack([lowest, mean, highest])
        statistics[~np.isfinite(statistics)] = np.nan
        return statistics

    @property
    def intensity_names(self) -> list[str]:
        """Column names of the intensities."""
        ids = self.network.bus_ids
        statistics = ["Lowest bus", "Mean of all consumption", "Highest bus"]
        return list(ids) if len(ids) <= APART_MAX else statistics

    def figures(self) -> list[Figure]:
        """Return the time series plots; none for a single snapshot or without start times."""
        if not self._parts or self.snapshots < 2:
            return []
        starts, *tables = (np.concatenate(values) for values in zip(*self._parts, strict=True))
        step_s = self.hours * SECONDS_PER_HOUR
        if self.by_day:
            step_s = SECONDS_PER_DAY
            days = starts // SECONDS_PER_DAY
            tables = [_average_by_day(table, days) for table in tables]
            starts = np.unique(days) * SECONDS_PER_DAY
        starts, tables = _fill_gaps(starts, tables, step_s)
        timeline = timeline_at(
            [axis_text(datetime.fromtimestamp(values, UTC)) for values in starts.tolist()]
        )
        few = len(self.network.bus_ids) <= APART_MAX
        colours = COLOURS if few else ("trade", "load", "offer")
        figures = [
            mix_figure(timeline, self.mix_names, tables[0]),
            intensity_figure(timeline, self.intensity_names, tables[1], colours=colours),
        ]
        if self.store_ids:
            figures.append(store_figure(timeline, self.store_ids, tables[2], tables[3]))
        return figures

    @property
    def by_day(self) -> bool:
        """Whether a step of the plots is a day."""
        span_s = self._parts[-1][0][-1] - self._parts[0][0][0] if self._parts else 0
        steps = round(span_s / (self.hours * SECONDS_PER_HOUR)) + 1
        return max(self.snapshots, steps) > SLOTS_DRAWN_MAX


def _fill_gaps(
    starts: IntArray, tables: list[FloatArray], step_s: float
) -> tuple[IntArray, list[FloatArray]]:
    """Insert a row of NaN for each skipped snapshot, because the plots have equal steps."""
    rows = np.round((starts - starts[0]) / step_s).astype(np.int64)
    if rows[-1] < len(rows):
        return starts, tables
    filled = [np.full((rows[-1] + 1, table.shape[1]), np.nan) for table in tables]
    for target, table in zip(filled, tables, strict=True):
        target[rows] = table
    return starts[0] + round(step_s) * np.arange(rows[-1] + 1), filled


def _average_by_day(table: FloatArray, days: FloatArray) -> FloatArray:
    """Return the daily means of the rows, ignoring NaN."""
    first = np.flatnonzero(np.concatenate([[True], days[1:] != days[:-1]]))
    known = ~np.isnan(table)
    total = np.add.reduceat(np.where(known, table, 0.0), first, axis=0)
    count = np.add.reduceat(known.astype(np.float64), first, axis=0)
    return np.divide(total, count, out=np.full_like(total, np.nan), where=count > 0.0)


def _find_row_extremes(values: FloatArray) -> tuple[FloatArray, FloatArray]:
    """Return the minimum and maximum of each row; infinite if the row is all NaN."""
    unknown = np.isnan(values)
    lowest = np.where(unknown, np.inf, values).min(axis=1, initial=np.inf)
    return lowest, np.where(unknown, -np.inf, values).max(axis=1, initial=-np.inf)


def _copy_snapshot(part: TracedPart, place: int) -> TracedPart:
    """Copy the snapshot at index `place` out of a batch of traced snapshots."""
    rows = slice(place, place + 1)
    trace = over_time(lambda arrays: arrays[0][rows].copy(), [part.high])
    start = None if part.start_s is None else part.start_s[rows].copy()
    return TracedPart(part.first + place, start, trace, trace, None)


def write_carbon_page(folder: Path, record: CarbonRecord) -> Path:
    """Write the page into a folder, creating the folder if needed.

    Raises:
        StoreError: the write failed.
    """
    series = record.figures()
    snapshot = record.one
    single = [] if snapshot is None else [map_figure(snapshot.high), sankey_figure(snapshot.high)]
    when = ""
    if snapshot is not None and record.snapshots > 1:
        start = "" if snapshot.start_s is None else f", {start_text(int(snapshot.start_s[0]))}"
        when = (
            " The plot shows the snapshot in which the buses' intensities differ most: number "
            f"{snapshot.first}{start}."
        )
    step = " Each step is the mean of a day (UTC)." if record.by_day else ""
    texts = {
        "carbon-mix": ("Where power comes from", f"Power of each source.{step}"),
        "carbon-intensity": (
            "Intensity over time",
            f"Carbon intensity of the power that leaves each bus.{step}",
        ),
        "carbon-stores": (
            "Storage",
            f"Carbon intensity and energy content of each storage unit after each snapshot.{step}",
        ),
        "carbon-map": (
            "Intensity by bus",
            f"Power leaves a bus with the same mix of sources with which it enters.{when}",
        ),
        "carbon-flows": (
            "From sources to loads",
            f"Power in MW; each source's carbon is divided in the same proportions.{when}",
        ),
    }
    figures = [*series, *single]
    body = joined(
        tag("header", tag("h1", "Carbon in the network")),
        tag("main", *(_section(*texts[figure.name], figure) for figure in figures)),
    )
    with replace_output(folder, "carbon page") as aside:
        write_atomically(aside / PAGE, document("Carbon in the network", body, figures).encode())
    return folder / PAGE


def _section(heading: str, text: str, figure: Figure) -> Html:
    return tag("section", tag("h2", heading), tag("p", text), plot(figure, "trace"))
