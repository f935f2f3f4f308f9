"""The conversion of a page's plots into Plotly figures, which a notebook displays."""

from typing import Any

import plotly.graph_objects as go

from gridpact.core.text.palette import LIGHT
from gridpact.papers.plots import Plot


def convert_plot(plot: Plot) -> go.Figure:
    """Return a plot as a Plotly figure with its title."""
    figure = go.Figure(_paint(plot.figure.data), _paint(plot.figure.layout))
    figure.update_layout(
        title=plot.title,
        template="none",
        paper_bgcolor=LIGHT["paper"],
        margin_t=plot.figure.layout["margin"]["t"] + 60,
    )
    return figure


def _paint(value: Any) -> Any:
    """Replace the palette's names, such as `@bid`, by their colours on a light background."""
    if isinstance(value, dict):
        return {key: _paint(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_paint(item) for item in value]
    return LIGHT[value[1:]] if isinstance(value, str) and value.startswith("@") else value
