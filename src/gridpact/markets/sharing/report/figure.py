"""The plot of who gave how much to whom."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.units import WH_PER_KWH
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import Figure, frame, title

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.quantize import FloatArray

DRAWN_MAX = 40
"""Members on either axis; the CSV has all."""


def pairs_figure(names: Sequence[str], given_wh: FloatArray) -> Figure:
    """Draw energy from plants, one below the other, to members, side by side.

    Args:
        given_wh: shape (members, members), what each row gave to each column.
    """
    plants, takers = (_largest(given_wh.sum(axis=axis)) for axis in (1, 0))
    layout = frame()
    layout["hovermode"] = "closest"
    for name, text, rows in (("xaxis", "to", takers), ("yaxis", "from", plants)):
        labels = [names[row] for row in rows]
        layout[name] |= {"type": "category", "showgrid": False, "title": title(text)}
        layout[name] |= {"categoryorder": "array", "categoryarray": labels}
    layout["yaxis"]["autorange"] = "reversed"
    heat = {
        "type": "heatmap",
        "x": [names[row] for row in takers],
        "y": [names[row] for row in plants],
        "z": (given_wh[np.ix_(plants, takers)] / WH_PER_KWH).tolist(),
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
        [names[plant], names[taker], round(float(given_wh[plant, taker]) / WH_PER_KWH, 3)]
        for plant, taker in zip(*np.nonzero(given_wh), strict=True)
    ]
    return Figure(
        name="shared-pairs",
        label="Energy that each member gave to each other",
        data=[heat],
        layout=layout,
        csv=csv_text(["from", "to", "energy_kwh"], csv_rows),
    )


def _largest(sums: FloatArray) -> list[int]:
    """Return the places of the largest sums above zero, in their own order."""
    order = np.argsort(-sums, kind="stable")[:DRAWN_MAX]
    return sorted(int(place) for place in order if sums[place] > 0)
