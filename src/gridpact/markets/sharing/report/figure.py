"""Heatmap of the energy shared between members."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import WH_PER_KWH
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import Figure, frame, title

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import FloatArray

DRAWN_MAX = 40
"""Maximum number of members on each axis; the CSV has all of them."""


def pairs_figure(names: Sequence[str], given_wh: FloatArray) -> Figure:
    """Plot the shared energy, with producers as rows and consumers as columns.

    Args:
        given_wh: energy from each row member to each column member, shape (members, members).
    """
    plants, consumers = (_largest(given_wh.sum(axis=axis)) for axis in (1, 0))
    layout = frame()
    layout["hovermode"] = "closest"
    for name, text, rows in (("xaxis", "to", consumers), ("yaxis", "from", plants)):
        labels = [names[row] for row in rows]
        layout[name] |= {"type": "category", "showgrid": False, "title": title(text)}
        layout[name] |= {"categoryorder": "array", "categoryarray": labels}
    layout["yaxis"]["autorange"] = "reversed"
    heat = {
        "type": "heatmap",
        "x": [names[row] for row in consumers],
        "y": [names[row] for row in plants],
        "z": (given_wh[np.ix_(plants, consumers)] / WH_PER_KWH).tolist(),
        "colorscale": [[0, "@paper"], [1, "@trade"]],
        "zmin": 0.0,
        "colorbar": {
            "title": {"text": "kWh", "font": {"color": "@muted"}},
            "tickfont": {"color": "@muted"},
            "thickness": 12,
            "outlinewidth": 0,
        },
        "hovertemplate": "%{y} to %{x}: %{z:.1f} kWh<extra></extra>",
    }
    csv_rows: list[list[int | float | str]] = [
        [names[plant], names[consumer], round(float(given_wh[plant, consumer]) / WH_PER_KWH, 3)]
        for plant, consumer in zip(*np.nonzero(given_wh), strict=True)
    ]
    return Figure(
        name="shared-pairs",
        label="Energy shared between each pair of members",
        data=[heat],
        layout=layout,
        csv=csv_text(["from", "to", "energy_kwh"], csv_rows),
    )


def _largest(sums: FloatArray) -> list[int]:
    """Return the sorted indices of up to `DRAWN_MAX` members with the most shared energy."""
    order = np.argsort(-sums, kind="stable")[:DRAWN_MAX]
    return sorted(int(index) for index in order if sums[index] > 0)
