"""The operator's carbon page: a sortable list of its stations, each with its curve."""

import math
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING
from urllib.parse import quote

import numpy as np

from gridpact.core.files import write_atomically
from gridpact.core.output_files import replace_output
from gridpact.core.text.amounts import count_text, counted
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.simulation.reports.carbon.page import PAGE
from gridpact.simulation.reports.carbon.station_files import name_file
from gridpact.simulation.reports.carbon.station_summary import (
    NATIONAL_WARNING,
    average,
    count_traced,
    describe_period,
    list_gaps,
)
from gridpact.simulation.reports.carbon.timeline import intensity_figure, timeline_at
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import fact_list, plot, search_field
from gridpact.simulation.reports.timeline import SLOTS_DRAWN_MAX

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.energy.carbon.stations.tracing import StationCarbon
    from gridpact.simulation.reports.page.plots import Figure

TITLE = "Carbon at each station"
TABLE_ID = "stations-by-name"
CURVE_STEPS_MAX = 200
"""Number of steps that a curve in the list can show."""
CURVE_HEIGHT = 100
"""Height of a curve's coordinate system, in which all values are whole numbers."""


def write_station_page(folder: Path, result: StationCarbon, *, has_files: bool) -> Path:
    """Write the page into a folder, creating the folder if needed.

    Args:
        has_files: whether the stations' files are in the same folder, so that the page links them.

    Raises:
        StoreError: the write failed.
    """
    figure, step = _draw_overview(result)
    gaps = list_gaps(result)
    body = joined(
        tag(
            "header",
            tag("h1", TITLE),
            tag("p", describe_period(result), class_="lead"),
            _list_facts(result),
        ),
        tag(
            "main",
            _render_stations(result, has_files=has_files),
            tag(
                "section",
                tag("h2", "Intensity over time"),
                tag(
                    "p",
                    "The power that reaches the stations, beside the import. In the mean, each "
                    f"station counts by its consumption.{step}",
                ),
                plot(figure, "stations"),
            ),
            tag(
                "section",
                tag("h2", "Gaps"),
                tag("ul", *(tag("li", line) for line in gaps), class_="remarks"),
                id="gaps",
            )
            if gaps
            else Html(),
        ),
        tag("footer", f"Traced by gridpact from direct emissions. {NATIONAL_WARNING}"),
    )
    with replace_output(folder, "carbon page", is_served=True) as aside:
        write_atomically(aside / PAGE, document(TITLE, body, [figure], "stations.css").encode())
    return folder / PAGE


def _list_facts(result: StationCarbon) -> Html:
    slots = len(result.starts_s)
    metered = sum(station.name in result.metered for station in result.stations)
    return fact_list(
        [
            ("In the streets", _format_mean(result, result.street), "weighted by consumption"),
            ("Import", _format_mean(result, result.imported), "with the same weights"),
            (
                "Estimated consumption",
                f"{100 * result.estimated_share:.0f} %",
                f"{count_text(metered)} of {counted(len(result.stations), 'station')} metered",
            ),
            (
                "Traced slots",
                count_text(count_traced(result)),
                f"of {count_text(slots)}, {result.slot_s // 60} minutes each",
            ),
        ]
    )


def _format_mean(result: StationCarbon, g_per_kwh: FloatArray) -> str:
    """Write the mean intensity of all stations and slots, weighted by their consumption."""
    grams = float(_weigh(g_per_kwh, result.consumed_w))
    return "-" if math.isnan(grams) else f"{grams:.0f} g/kWh"


def _weigh(g_per_kwh: FloatArray, consumed_w: FloatArray, axis: int | None = None) -> FloatArray:
    """Return the weighted mean of the known intensities; NaN where nothing was consumed."""
    total_w = consumed_w.sum(axis=axis, where=~np.isnan(g_per_kwh))
    means: FloatArray = np.nansum(g_per_kwh * consumed_w, axis=axis) / np.where(
        total_w, total_w, np.nan
    )
    return means


def _read_wall_clock_s(result: StationCarbon) -> IntArray:
    """Return each slot's local time as seconds since 1970."""
    moments = (datetime.fromtimestamp(start_s, result.zone) for start_s in result.starts_s.tolist())
    offsets = (moment.utcoffset() for moment in moments)
    offsets_s = [int(offset.total_seconds()) if offset else 0 for offset in offsets]
    return result.starts_s + np.array(offsets_s, np.int64)


def _average_by(keys: IntArray, values: FloatArray) -> FloatArray:
    """Return the mean row of each distinct key, in ascending order of the keys."""
    return np.array([average(values[keys == key]) for key in np.unique(keys)])


def _draw_overview(result: StationCarbon) -> tuple[Figure, str]:
    """Return the plot of all stations, and a sentence about its steps if they are not slots."""
    table = np.column_stack(
        [
            average(result.imported, axis=1),
            np.fmax.reduce(result.incoming, axis=1),
            _weigh(result.incoming, result.consumed_w, axis=1),
            np.fmin.reduce(result.incoming, axis=1),
        ]
    )
    wall_s = _read_wall_clock_s(result)
    if len(wall_s) > SLOTS_DRAWN_MAX:
        midnights_s = wall_s - wall_s % SECONDS_PER_DAY
        return _draw_steps(midnights_s, table, "Day"), " Each step is the mean of a day."
    figure = _draw_steps(wall_s, table, f"Local time ({result.zone})")
    is_repeated = len(np.unique(wall_s)) < len(wall_s)
    step = " The hour that the clocks repeat shows the mean of both." if is_repeated else ""
    # Local time is ambiguous in that hour, so the CSV is in UTC like the stations' files.
    return replace(figure, csv=_draw_steps(result.starts_s, table, "").csv), step


def _draw_steps(starts_s: IntArray, table: FloatArray, axis_title: str) -> Figure:
    """Plot the mean of the rows that have the same start."""
    moments = np.unique(starts_s).astype("M8[s]")
    times = [text.replace("T", " ") for text in np.datetime_as_string(moments)]
    names = ["Import", "Highest station", "Mean station", "Lowest station"]
    return intensity_figure(
        timeline_at(times, axis_title),
        names,
        _average_by(starts_s, table).round(),
        colours=("grid", "offer", "bid", "trade"),
    )


def _render_stations(result: StationCarbon, *, has_files: bool) -> Html:
    wall_s = _read_wall_clock_s(result)
    steps = {"Whole period": np.arange(len(wall_s))}
    unit = ""
    if len(wall_s) > CURVE_STEPS_MAX:
        is_short = len(wall_s) * result.slot_s <= CURVE_STEPS_MAX * SECONDS_PER_HOUR
        unit = "hourly means" if is_short else "daily means"
        steps = {
            "Whole period": result.starts_s // SECONDS_PER_HOUR
            if is_short
            else wall_s // SECONDS_PER_DAY,
            "Average day": wall_s % SECONDS_PER_DAY // SECONDS_PER_HOUR,
        }
    curves = [
        (_average_by(keys, result.incoming), _average_by(keys, result.imported))
        for keys in steps.values()
    ]
    top = max(1.0, *(float(np.nanmax(curve)) for pair in curves for curve in pair))
    headings = [
        _render_heading("Station", "", "name"),
        _render_heading("Incoming", "g/kWh", "number"),
        _render_heading("Street", "g/kWh", "number"),
        *(
            tag("th", title, tag("small", beside), scope="col", class_="curve")
            for title, beside in zip(steps, (unit, "0:00 to 24:00"), strict=False)
        ),
    ]
    rows = _render_rows(result, curves, top, has_files=has_files)
    table = tag(
        "table",
        tag("thead", tag("tr", *headings)),
        tag("tbody", *rows),
        class_="bills",
        id=TABLE_ID,
    )
    explanation = joined(
        tag("b", "Incoming"),
        " is the power through a station's transformer. ",
        tag("b", "Street"),
        " is what its customers consume, including the solar power behind it. Each curve shows ",
        tag("span", "incoming", class_="key own"),
        " beside the ",
        tag("span", "import", class_="key import"),
        f", from 0 to {top:.0f} g/kWh. The numbers are means over time.",
        " A station's name leads to its file." if has_files else "",
    )
    return tag(
        "section",
        tag("h2", "Stations"),
        tag("p", explanation),
        search_field("station", len(result.stations), TABLE_ID),
        tag("div", table, class_="scroll", tabindex="0", role="region", aria_label="Stations"),
        id="stations",
    )


def _render_heading(title: str, unit: str, order: str) -> Html:
    button = tag("button", title, type="button")
    return tag("th", button, tag("small", unit), scope="col", data_order=order)


def _render_rows(
    result: StationCarbon,
    curves: list[tuple[FloatArray, FloatArray]],
    top: float,
    *,
    has_files: bool,
) -> Iterator[Html]:
    means = average(result.incoming), average(result.street)
    for column, station in enumerate(result.stations):
        name = tag("a", station.name, href=quote(name_file(station))) if has_files else station.name
        mark = tag("small", "metered") if station.name in result.metered else ""
        grams = [-1 if np.isnan(mean[column]) else round(float(mean[column])) for mean in means]
        yield tag(
            "tr",
            tag("td", name, mark, data_value=station.name),
            *(tag("td", "-" if g < 0 else str(g), data_value=str(g)) for g in grams),
            *(
                tag("td", _draw_curve(own[:, column], imported[:, column], top), class_="curve")
                for own, imported in curves
            ),
        )


def _draw_curve(own: FloatArray, imported: FloatArray, top: float) -> Html:
    return tag(
        "svg",
        tag("path", d=_write_path(imported, top), class_="import"),
        tag("path", d=_write_path(own, top), class_="own"),
        viewBox=f"0 0 {len(own)} {CURVE_HEIGHT}",
        preserveAspectRatio="none",
        aria_hidden="true",
    )


def _write_path(values: FloatArray, top: float) -> str:
    """Return the SVG path of a step line, which is interrupted where a value is NaN.

    >>> _write_path(np.array([100.0, 50.0, np.nan, 0.0]), 100.0)
    'M0 0h1V50h1M3 100h1'
    """
    parts = []
    is_drawing = False
    for step, height in enumerate(np.rint(CURVE_HEIGHT * (1 - values / top)).tolist()):
        is_known = not math.isnan(height)
        if is_known:
            parts.append(f"V{height:.0f}h1" if is_drawing else f"M{step} {height:.0f}h1")
        is_drawing = is_known
    return "".join(parts)
