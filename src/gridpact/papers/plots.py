"""Line and bar charts for studies, in the style of the report's plots."""

from collections.abc import Sequence
from dataclasses import dataclass

from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import Figure, Spec, frame, title

COLOURS = {"a": "bid", "b": "offer", "c": "trade", "d": "pv", "e": "load", "grid": "grid"}
"""Maps the studies' colour keys to names in the report's palette."""


@dataclass(frozen=True, slots=True)
class Line:
    """One curve. A value that is None or not finite leaves a gap."""

    name: str
    """Label in the legend and in the exported data."""
    xs: Sequence[float | None]
    ys: Sequence[float | str | None]
    colour: str
    """One of `COLOURS`."""
    dashed: bool = False
    steps: bool = False
    """Whether to draw a step curve, in which each value holds until the next one."""
    marks: bool = False
    in_legend: bool = True


@dataclass(frozen=True, slots=True)
class Bars:
    """One series of a bar chart, with a value for each label."""

    name: str
    values: Sequence[float]
    colour: str
    """One of `COLOURS`."""
    errors: Sequence[float] = ()


@dataclass(frozen=True, slots=True)
class Plot:
    """A plot with its title and caption."""

    title: str
    caption: str
    figure: Figure


def draw_lines(
    name: str,
    heading: str,
    caption: str,
    axes: tuple[str, str],
    lines: Sequence[Line],
    *,
    log_y: bool = False,
) -> Plot:
    """Draw a line chart.

    Args:
        name: the plot's id in its page, also used in the names of exported files.
        axes: labels of the x and y axes, with units.
    """
    data = [
        {
            "type": "scatter",
            "mode": "lines+markers" if line.marks else "lines",
            "name": line.name,
            "showlegend": line.in_legend,
            "x": _plain(line.xs),
            "y": _plain(line.ys),
            "line": {
                "color": f"@{COLOURS[line.colour]}",
                "width": 2,
                "dash": "dash" if line.dashed else "solid",
                "shape": "hv" if line.steps else "linear",
            },
        }
        for line in lines
    ]
    rows = [(line.name, x, y) for line in lines for x, y in zip(line.xs, line.ys, strict=True)]
    return _plot(name, heading, caption, axes, data, rows, log_y=log_y)


def draw_bars(
    name: str,
    heading: str,
    caption: str,
    axes: tuple[str, str],
    labels: Sequence[str],
    bars: Sequence[Bars],
) -> Plot:
    """Draw a grouped bar chart with error bars; the other arguments are those of `draw_lines`."""
    data = [
        {
            "type": "bar",
            "name": series.name,
            "x": list(labels),
            "y": _plain(series.values),
            "error_y": {
                "array": _plain(series.errors),
                "visible": bool(series.errors),
                "color": "@ink",
            },
            "marker": {"color": f"@{COLOURS[series.colour]}"},
        }
        for series in bars
    ]
    rows = [
        (series.name, label, value)
        for series in bars
        for label, value in zip(labels, series.values, strict=True)
    ]
    return _plot(name, heading, caption, axes, data, rows)


def _plain(values: Sequence[float | str | None]) -> list[float | str | None]:
    """Convert NumPy numbers to floats that JSON can encode."""
    return [value if value is None or isinstance(value, str) else float(value) for value in values]


def _plot(
    name: str,
    heading: str,
    caption: str,
    axes: tuple[str, str],
    data: list[Spec],
    rows: Sequence[Sequence[object]],
    *,
    log_y: bool = False,
) -> Plot:
    layout = frame()
    layout["xaxis"] |= {"title": title(axes[0])}
    layout["yaxis"] |= {"title": title(axes[1])}
    if log_y:
        layout["yaxis"] |= {"type": "log", "dtick": "D2", "tickformat": ",~r"}
    layout["showlegend"] = True
    table = csv_text(["name", axes[0] or "label", axes[1]], rows)
    return Plot(heading, caption, Figure(name, heading, data, layout, table))
