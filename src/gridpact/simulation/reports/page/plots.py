"""Building blocks of plots, as plotly specifications in plain dictionaries.

A colour is a palette name prefixed with `@`, which the page's script replaces with its value.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from html import escape
from typing import Any

from gridpact.core.units import MS_PER_DAY, MS_PER_S
from gridpact.simulation.reports.timeline import Timeline, later

_DAYS_NAMED_MAX = 7
"""Up to this many days, each gets a tick label; beyond it, plotly chooses the ticks."""
_BARS_APART_MAX = 200
"""Above this many bars the gaps are dropped, because they would cause aliasing."""

Spec = dict[str, Any]
"""Part of a plotly figure, in its JSON form."""


@dataclass(frozen=True, slots=True)
class Figure:
    """A plot with its data."""

    name: str
    """HTML id of the plot, and stem of the files that it is saved as."""
    label: str
    """Text alternative for screen readers."""
    data: list[Spec]
    layout: Spec
    csv: str
    """Exact data of the plot, with units in the column names."""


def frame() -> Spec:
    """Return the layout that all plots share: one pair of axes, a legend on top."""
    return {
        "paper_bgcolor": "rgba(0,0,0,0)",
        "plot_bgcolor": "rgba(0,0,0,0)",
        "font": {"family": "system-ui, sans-serif", "size": 13, "color": "@ink"},
        "margin": {"l": 56, "r": 12, "t": 36, "b": 52},
        "legend": {"orientation": "h", "x": 0, "y": 1.02, "yanchor": "bottom"},
        "hoverlabel": {
            "bgcolor": "@paper",
            "bordercolor": "@line",
            "font": {"color": "@ink", "size": 13},
            "align": "left",
        },
        "xaxis": axis(),
        "yaxis": axis() | {"fixedrange": True},
        "dragmode": "zoom",
        "modebar": {"bgcolor": "rgba(0,0,0,0)", "color": "@muted", "activecolor": "@ink"},
    }


def axis() -> Spec:
    """Return an axis without decoration."""
    return {
        "gridcolor": "@line",
        "linecolor": "@line",
        "zerolinecolor": "@grid",
        "zeroline": False,
        "tickfont": {"color": "@muted"},
        "automargin": True,
    }


def escape_label(text: str) -> str:
    """Keep Plotly from reading a user's text as markup, and the page's script as a colour.

    >>> escape_label("@<b>%{x}")
    '&#64;&lt;b&gt;&#37;{x}'
    """
    return escape(text, quote=False).replace("@", "&#64;").replace("%{", "&#37;{")


def title(text: str) -> Spec:
    """Return the title of an axis."""
    return {"text": text, "font": {"color": "@muted", "size": 13}, "standoff": 10}


def one_panel(timeline: Timeline) -> Spec:
    """Lay out one panel on the time axis."""
    layout = frame()
    layout["hovermode"] = "x unified"
    layout["xaxis"] |= {
        "type": "date",
        "showgrid": False,
        "range": list(timeline.bounds),
        "spikecolor": "@grid",
        "spikethickness": 1,
        "spikedash": "dot",
        "title": title(timeline.axis_title),
        "hoverformat": "%a %-d %B" if timeline.by_day else "%a %-d %B, %H:%M",
        "tickformatstops": [
            {"dtickrange": [None, MS_PER_DAY - 1], "value": "%H:%M\n%-d %B %Y"},
            {"dtickrange": [MS_PER_DAY, None], "value": "%-d %B\n%Y"},
        ],
    }
    if timeline.by_day and len(timeline.steps) <= _DAYS_NAMED_MAX:
        layout["xaxis"] |= {"dtick": MS_PER_DAY, "ticklabelmode": "period"}
    return layout


def two_panels(timeline: Timeline) -> Spec:
    """Lay out two panels, one over the other, on the time axis."""
    layout = one_panel(timeline)
    layout["hoversubplots"] = "axis"
    layout["xaxis"]["anchor"] = "y2"
    layout["yaxis2"] = axis() | {"fixedrange": True}
    return layout


def over_time(timeline: Timeline) -> Spec:
    """Return the time coordinates of a trace whose values come from `by_period`.

    Plotly supports only periods of equal length, so unequal steps are split into several periods.
    """
    unit_s = timeline.unit_s
    return {
        "x": [
            later(start, passed_s)
            for start, length_s in zip(timeline.starts, timeline.lengths_s, strict=True)
            for passed_s in range(0, length_s, unit_s)
        ],
        "xperiod": MS_PER_S * unit_s,
        "xperiod0": timeline.starts[0],
        "xperiodalignment": "middle",
    }


def by_period[Value](timeline: Timeline, values: Sequence[Value]) -> list[Value]:
    """Repeat the value of each step for all its periods."""
    unit_s = timeline.unit_s
    return [
        value
        for length_s, value in zip(timeline.lengths_s, values, strict=True)
        for _ in range(length_s // unit_s)
    ]


def steps(
    timeline: Timeline, name: str, values: Sequence[float | None], colour: str, hover: str
) -> Spec:
    """Draw a step line that is constant within each slot."""
    position = over_time(timeline)
    start, end = timeline.bounds
    return position | {
        "type": "scatter",
        "name": name,
        "x": [later(start, -timeline.unit_s), *position["x"], end],
        "y": step_values(timeline, values),
        "mode": "lines",
        "line": {"shape": "hvh", "color": f"@{colour}", "width": 2},
        "hovertemplate": hover,
    }


def step_values(timeline: Timeline, values: Sequence[float | None]) -> list[float | None]:
    """Return the values of a line of steps.

    Plotly jumps halfway between two points. One more point beyond each end, outside the axis,
    keeps the first and the last slot from being drawn as halves.
    """
    return [values[0], *by_period(timeline, values), values[-1]]


def bars_of(timeline: Timeline, name: str, values_kwh: Sequence[float], colour: str) -> Spec:
    """Draw the energy of each step as bars, in the lower panel."""
    return over_time(timeline) | {
        "type": "bar",
        "name": name,
        "y": by_period(timeline, values_kwh),
        "yaxis": "y2",
        **_widths(timeline),
        "marker": {"color": f"@{colour}", "line": {"width": 0}},
        "hovertemplate": "%{y:.2f} kWh",
    }


def _widths(timeline: Timeline) -> Spec:
    """Return bar widths; in a step of several periods, the first bar spans all of them."""
    share = 0.92 if len(timeline.steps) <= _BARS_APART_MAX else 1
    unit_s = timeline.unit_s
    unit_ms = MS_PER_S * unit_s
    if timeline.even:
        return {"width": share * unit_ms}
    widths = [
        0 if passed_s else MS_PER_S * share * length_s
        for length_s in timeline.lengths_s
        for passed_s in range(0, length_s, unit_s)
    ]
    gaps = [width * (1 / share - 1) / 2 for width in widths]
    return {"width": widths, "offset": [gap - unit_ms / 2 for gap in gaps]}


def band(low: float, high: float) -> Spec:
    """Shade the prices between feed-in and retail, at which both sides gain."""
    return {
        "type": "rect",
        "xref": "paper",
        "x0": 0,
        "x1": 1,
        "y0": low,
        "y1": high,
        "fillcolor": "@band-fill",
        "line": {"width": 0},
        "layer": "below",
    }


def level(price: float, dash: str) -> Spec:
    """Draw a horizontal line over the whole width."""
    return {
        "type": "line",
        "xref": "paper",
        "x0": 0,
        "x1": 1,
        "y0": price,
        "y1": price,
        "line": {"color": "@grid", "width": 1.5, "dash": dash},
        "layer": "between",
    }


def edge_note(text: str, value: float, *, x: str = "right", y: str = "bottom") -> Spec:
    """Label a horizontal line at the plot's edge; `y` is the side of the text that touches it."""
    return {
        "xref": "paper",
        "x": 1 if x == "right" else 0,
        "y": value,
        "text": text,
        "showarrow": False,
        "xanchor": x,
        "yanchor": y,
        "font": {"color": "@muted", "size": 12},
    }
