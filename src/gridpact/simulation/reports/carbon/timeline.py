"""Plots of carbon over time: source mix, intensities and storage content.

Each function takes plain arrays, a timeline for their rows and names for their columns, so any page
can use it.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR, WH_PER_KWH
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import (
    Figure,
    Spec,
    axis,
    bars_of,
    escape_label,
    one_panel,
    title,
)
from gridpact.simulation.reports.timeline import Timeline

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray

COLOURS = ("grid", "pv", "trade", "bid", "offer", "load")
REST_COLOUR = "grid-light"
DRAWN_MAX = len(COLOURS)
"""Maximum number of series with their own colour; a plot's CSV has all of them."""
SCALE = [[0.0, "@trade"], [0.5, "@pv"], [1.0, "@offer"]]
"""Colour scale from low to high carbon intensity: green, yellow, red."""
COLOUR_BAR = {
    "title": {"text": "g/kWh", "font": {"color": "@muted"}},
    "tickfont": {"color": "@muted"},
    "thickness": 12,
    "outlinewidth": 0,
}


def timeline_at(times: Sequence[str], axis_title: str = "Time (UTC)") -> Timeline:
    """Return a timeline of equal steps that start at the given times, in axis format.

    >>> timeline_at(["2016-06-09 13:00:00", "2016-06-09 13:15:00"]).bounds[1]
    '2016-06-09 13:30:00'
    """
    length_s = SECONDS_PER_HOUR
    if len(times) > 1:
        first, second = map(datetime.fromisoformat, times[:2])
        length_s = round((second - first).total_seconds())
    steps = pl.DataFrame({"at": times, "length_s": length_s})
    return Timeline(steps, length_s == SECONDS_PER_DAY, axis_title)


def mix_figure(timeline: Timeline, names: Sequence[str], p_mw: FloatArray) -> Figure:
    """Draw the power of each source over time as stacked bars.

    Args:
        timeline: timeline of T steps.
        names: names of the G sources; if there are many, the smallest are merged.
        p_mw: shape (T, G), >= 0.
    """
    data = []
    columns, rest = _select_sources(names, p_mw)
    colours = [*COLOURS[: len(columns) - 1], REST_COLOUR] if rest else COLOURS
    for colour, (name, values) in zip(colours, columns, strict=False):
        drawn = bars_of(timeline, escape_label(name), np.nan_to_num(values).tolist(), colour)
        data.append(drawn | {"yaxis": "y", "hovertemplate": "%{y:.4~g} MW"})
    layout = one_panel(timeline)
    layout["barmode"] = "stack"
    layout["showlegend"] = True
    layout["legend"]["traceorder"] = "normal"
    layout["yaxis"] |= {"title": title("MW"), "rangemode": "tozero"}
    return Figure(
        name="carbon-mix",
        label="Power of each source over time, stacked",
        data=data,
        layout=layout,
        csv=_csv(timeline.starts, "source", names, {"p_mw": p_mw}),
    )


def _select_sources(
    names: Sequence[str], values: FloatArray
) -> tuple[list[tuple[str, FloatArray]], bool]:
    """Return the named columns to plot, and whether the last one merges the small sources."""
    total = np.nan_to_num(values).sum(axis=0)
    active = [i for i in range(len(names)) if total[i] > 0.0]
    if len(active) <= DRAWN_MAX:
        return [(names[i], values[:, i]) for i in active], False
    largest = sorted(sorted(active, key=lambda i: (-total[i], i))[: DRAWN_MAX - 1])
    rest = [i for i in active if i not in largest]
    others = (f"{len(rest)} others", values[:, rest].sum(axis=1))
    return [*((names[i], values[:, i]) for i in largest), others], True


def intensity_figure(
    timeline: Timeline,
    names: Sequence[str],
    g_per_kwh: FloatArray,
    *,
    colours: Sequence[str] = COLOURS,
) -> Figure:
    """Draw carbon intensity over time: as lines for a few series, as a heatmap for many.

    Args:
        timeline: timeline of T steps.
        names: names of the buses or loads.
        g_per_kwh: shape (T, names); NaN where nothing flows, which leaves a gap.
        colours: palette names of the line colours.
    """
    layout = one_panel(timeline)
    if len(names) <= DRAWN_MAX:
        data = [
            _draw_step_line(timeline, name, g_per_kwh[:, column], colours[column], "%{y:.1f} g/kWh")
            for column, name in enumerate(names)
        ]
        layout["showlegend"] = True
        layout["legend"]["traceorder"] = "normal"
        layout["yaxis"] |= {"title": title("g/kWh"), "rangemode": "tozero"}
    else:
        data = [_intensity_rows(timeline, names, g_per_kwh)]
        layout["hovermode"] = "closest"
        layout["yaxis"] |= {
            "type": "category",
            "autorange": "reversed",
            "showgrid": False,
            "tickfont": {"color": "@muted", "size": 11},
        }
    return Figure(
        name="carbon-intensity",
        label="Carbon intensity over time",
        data=data,
        layout=layout,
        csv=_csv(timeline.starts, "name", names, {"g_per_kwh": g_per_kwh}),
    )


def _intensity_rows(timeline: Timeline, names: Sequence[str], values: FloatArray) -> Spec:
    known = values[~np.isnan(values)]
    return {
        "type": "heatmap",
        "x": [*timeline.starts, timeline.bounds[1]],
        "y": list(map(escape_label, names)),
        "z": [_replace_nan(values[:, place]) for place in range(len(names))],
        "colorscale": SCALE,
        "zmin": 0.0,
        "zmax": max(float(known.max(initial=0.0)), 1e-3),
        "hoverongaps": False,
        "colorbar": COLOUR_BAR,
        "hovertemplate": "%{y}, %{x}: %{z:.1f} g/kWh<extra></extra>",
    }


def store_figure(
    timeline: Timeline,
    names: Sequence[str],
    g_per_kwh: FloatArray,
    held_wh: FloatArray,
) -> Figure:
    """Draw the carbon intensity and the energy content of storage units.

    Args:
        timeline: timeline of T steps.
        names: names of the S units; if there are many, only the fullest are drawn.
        g_per_kwh: shape (T, S); NaN while a unit is empty.
        held_wh: shape (T, S).
    """
    peak_wh = np.nan_to_num(held_wh).max(axis=0, initial=0.0)
    chosen = sorted(sorted(range(len(names)), key=lambda i: (-peak_wh[i], i))[:DRAWN_MAX])
    data = []
    scale, unit = (1e-6, "MWh") if peak_wh.max(initial=0.0) >= 1e6 else (1 / WH_PER_KWH, "kWh")
    for rank, number in enumerate(chosen):
        colour = COLOURS[(rank + 3) % DRAWN_MAX]
        intensity_line = _draw_step_line(
            timeline, names[number], g_per_kwh[:, number], colour, "%{y:.1f} g/kWh"
        )
        held = scale * held_wh[:, number]
        content_line = _draw_step_line(timeline, names[number], held, colour, f"%{{y:.4~g}} {unit}")
        data += [intensity_line, content_line | {"yaxis": "y2", "showlegend": False}]
    layout = one_panel(timeline)
    layout["hoversubplots"] = "axis"
    layout["showlegend"] = True
    layout["xaxis"]["anchor"] = "y2"
    layout["yaxis"] |= {"title": title("g/kWh"), "rangemode": "tozero", "domain": [0.5, 1]}
    layout["yaxis2"] = axis() | {
        "fixedrange": True,
        "domain": [0, 0.38],
        "title": title(f"{unit} held"),
        "rangemode": "tozero",
    }
    return Figure(
        name="carbon-stores",
        label="Carbon intensity and content of each storage unit over time",
        data=data,
        layout=layout,
        csv=_csv(timeline.starts, "store", names, {"g_per_kwh": g_per_kwh, "held_wh": held_wh}),
    )


def _draw_step_line(
    timeline: Timeline, name: str, values: FloatArray, colour: str, hover: str
) -> Spec:
    """Draw a step line; a value before a gap is extended to the end of its slot."""
    starts = timeline.starts
    ends = [*starts[1:], timeline.bounds[1]]
    known = _replace_nan(values)
    x: list[str] = []
    y: list[float | None] = []
    for index, value in enumerate(known):
        x.append(starts[index])
        y.append(value)
        last = index + 1 == len(known)
        if value is not None and (last or known[index + 1] is None):
            x.append(ends[index])
            y.append(value)
    return {
        "type": "scatter",
        "name": escape_label(name),
        "x": x,
        "y": y,
        "mode": "lines",
        "connectgaps": False,
        "line": {"shape": "hv", "color": f"@{colour}", "width": 2},
        "hovertemplate": hover,
    }


def _replace_nan(values: FloatArray) -> list[float | None]:
    """Replace NaN by None, which plotly draws as a gap."""
    return [None if value != value else value for value in values.tolist()]  # noqa: PLR0124


def _csv(
    times: Sequence[str], what: str, names: Sequence[str], columns: dict[str, FloatArray]
) -> str:
    tables = [table.tolist() for table in columns.values()]
    rows: list[list[int | float | str]] = [
        [time, name, *("" if table[t][n] != table[t][n] else table[t][n] for table in tables)]
        for t, time in enumerate(times)
        for n, name in enumerate(names)
    ]
    return csv_text(["start", what, *columns], rows)
