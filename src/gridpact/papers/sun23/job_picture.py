"""The picture of a tracing job: its stages as boxes, and below them the network with its carbon.

Coordinates are in percent of the picture's width and height, from its top left corner.
"""

from collections.abc import Sequence
from itertools import pairwise, product
from typing import TYPE_CHECKING

from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import Figure, Spec, frame

if TYPE_CHECKING:
    from gridpact.simulation.outsourcing.jobs import RatesFile
    from gridpact.simulation.outsourcing.packages import FlowPart

CORNERS = {"1": (0, 0), "2": (0, 1), "3": (1, 1), "4": (1, 0)}
"""Column and row of each bus."""
RESULT = "<b>5. Traced carbon, in t/h</b>"

type Stages = dict[str, list[tuple[str, str]]]
"""The text and the colour of one or two boxes, by the heading of their stage."""


def draw_job(title: str, stages: Stages, grid: FlowPart, rates: RatesFile) -> Figure:
    """Draw the stages in a row, and in a column for phones."""
    buses, lines = _draw_network(grid, rates, (22, 78), (56, 88))
    layout = _build_layout(500, *_arrange_in_row(stages), lines)
    narrow_buses, lines = _draw_network(grid, rates, (24, 76), (71, 92))
    narrow = _build_layout(780, *_arrange_in_column(stages), lines)
    layout["meta"] = {"narrow": {"data": [narrow_buses], "layout": narrow}}
    rows = [row[:2] for row in (*rates.loads, *rates.branches)]
    return Figure("path", title, [buses], layout, csv_text(["load or line", "t/h"], rows))


def _arrange_in_row(stages: Stages) -> tuple[list[Spec], list[Spec]]:
    """Return the boxes, and their labels and arrows."""
    centres = (11.2, 37, 62.8, 88.6)
    shapes = []
    notes = [
        _arrow((centres[-1], 32), (centres[-1], 38)),
        _label(RESULT, 100, 40) | {"xanchor": "right"},
    ]
    for x, (heading, boxes) in zip(centres, stages.items(), strict=True):
        notes.append(_label(f"<b>{heading}</b>", x, 3))
        spans = [(6, 32)] if len(boxes) == 1 else [(6, 18), (20, 32)]
        for (text, colour), (top, bottom) in zip(boxes, spans, strict=True):
            shapes.append(_box(x - 11, x + 11, top, bottom, colour))
            notes.append(_label(text, x, (top + bottom) / 2, size=12))
    for (left, right), y in product(pairwise(centres), (12, 26)):
        notes.append(_arrow((left + 11, y), (right - 11, y)))
    return shapes, notes


def _arrange_in_column(stages: Stages) -> tuple[list[Spec], list[Spec]]:
    tops = (3, 17.5, 32, 46.5, 61)
    shapes = []
    notes = [_label(RESULT, 50, tops[-1] + 1)]
    for (top, below), (heading, boxes) in zip(pairwise(tops), stages.items(), strict=True):
        notes.append(_label(f"<b>{heading}</b>", 50, top - 1.5))
        notes += [_arrow((x, top + 10), (x, below)) for x in (15, 85)]
        spans = [(1, 99)] if len(boxes) == 1 else [(1, 48), (52, 99)]
        for (text, colour), (left, right) in zip(boxes, spans, strict=True):
            shapes.append(_box(left, right, top, top + 10, colour))
            notes.append(_label(text, (left + right) / 2, top + 5, size=12))
    return shapes, notes


def _build_layout(height: int, shapes: list[Spec], notes: list[Spec], lines: list[Spec]) -> Spec:
    hidden = {"visible": False, "fixedrange": True}
    return frame() | {
        "height": height,
        "margin": dict.fromkeys("lrtb", 2),
        "xaxis": hidden | {"range": [0, 100]},
        "yaxis": hidden | {"range": [100, 0]},
        "shapes": shapes,
        "annotations": notes + lines,
    }


def _draw_network(
    grid: FlowPart, rates: RatesFile, xs: Sequence[float], ys: Sequence[float]
) -> tuple[Spec, list[Spec]]:
    """Return the trace of the buses, and the lines and labels; all lines flow from their start."""
    at = {bus: (xs[column], ys[row]) for bus, (column, row) in CORNERS.items()}
    loads = dict(rates.loads)
    notes, t_per_mwh = [], {}
    for (start, _, end, sent_mw, _), (_, rate, _) in zip(grid.lines, rates.branches, strict=True):
        t_per_mwh[start] = rate / sent_mw
        notes.append(
            _arrow(at[start], at[end], 1 + rate / 20) | {"standoff": 17, "startstandoff": 17}
        )
        x, y = ((one + other) / 2 for one, other in zip(at[start], at[end], strict=True))
        notes.append(_label(f"{rate:.1f}", x, y) | {"bgcolor": "@paper", "borderpad": 2})
    roles = {bus: f"coal unit {name}, {mw:.0f} MW" for bus, name, _, mw, _ in grid.sources}
    for bus, _, _, mw in grid.loads:
        if mw:
            t_per_mwh[bus] = loads[bus] / mw
            roles[bus] = f"{mw:.0f} MW load: <b>{loads[bus]:.1f} t/h</b>"
    for bus, (x, y) in at.items():
        label = _label(f"{roles[bus]}<br>bus: {1000 * t_per_mwh[bus]:.0f} g/kWh", x, y, size=12)
        notes.append(label | {"yshift": 36 if y == ys[0] else -36})
    shade = {
        "color": [t_per_mwh[bus] for bus in at],
        "colorscale": [[0, "@trade"], [0.5, "@pv"], [1, "@offer"]],
    }
    return {
        "type": "scatter",
        "mode": "markers+text",
        "x": [x for x, _ in at.values()],
        "y": [y for _, y in at.values()],
        "text": list(at),
        "textfont": {"color": "@paper", "size": 15},
        "marker": shade | {"size": 30},
        "hoverinfo": "skip",
    }, notes


def _label(text: str, x: float, y: float, size: int = 13) -> Spec:
    return {"text": text, "x": x, "y": y, "showarrow": False, "font": {"size": size}}


def _arrow(start: Sequence[float], end: Sequence[float], width: float = 1.5) -> Spec:
    tail = {"ax": start[0], "ay": start[1], "axref": "x", "ayref": "y"}
    style = {
        "arrowhead": 2,
        "arrowwidth": width,
        "arrowsize": min(1, 3 / width),
        "arrowcolor": "@grid",
    }
    return {"text": "", "x": end[0], "y": end[1]} | tail | style


def _box(left: float, right: float, top: float, bottom: float, colour: str) -> Spec:
    style = {"fillcolor": "@wash", "line": {"color": f"@{colour}", "width": 1.5}, "layer": "below"}
    return {"type": "rect", "x0": left, "x1": right, "y0": top, "y1": bottom} | style
