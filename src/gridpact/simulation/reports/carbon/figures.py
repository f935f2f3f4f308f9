"""Plots of one traced snapshot: a map of bus intensities and a Sankey diagram of power flows."""

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np

from gridpact.energy.carbon import Tracer
from gridpact.simulation.reports.carbon.timeline import COLOUR_BAR, SCALE
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import Figure, Spec, escape_label, frame

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, FlowNetwork, IntArray, Trace

SOURCES_SHOWN, LOADS_SHOWN = 10, 14
G_PER_T = 1000.0
"""Factor that converts t/MWh to g/kWh."""
LABELLED_MAX = 40
"""Maximum number of buses for which labels are drawn."""


def map_figure(trace: Trace) -> Figure:
    """Draw the network as a tree from left to right, each bus in the colour of its intensity."""
    network = trace.flow.network
    x, y = _lay_out_tree(network, trace.flow.p_source_mw[0])
    rho = trace.bus_t_per_mwh[0]
    live = np.flatnonzero(~np.isnan(rho))
    dead = np.flatnonzero(np.isnan(rho))
    layout = frame()
    layout["hovermode"] = "closest"
    hidden: Spec = {"visible": False, "fixedrange": False}
    layout["xaxis"], layout["yaxis"] = hidden, dict(hidden)
    lines: Spec = {
        "type": "scatter",
        "mode": "lines",
        "x": _list_segments(x, network),
        "y": _list_segments(y, network),
        "line": {"color": "@grid-light", "width": 1.5},
        "hoverinfo": "skip",
        "showlegend": False,
    }
    data = [lines, _draw_buses(trace, x, y, live)]
    if len(dead):
        data.append(
            {
                "type": "scatter",
                "mode": "markers",
                "name": "Nothing flows",
                "x": x[dead].tolist(),
                "y": y[dead].tolist(),
                "text": [escape_label(network.bus_ids[i]) for i in dead.tolist()],
                "marker": {"size": 9, "color": "@paper", "line": {"color": "@grid", "width": 1.5}},
                "hovertemplate": "%{text}: nothing flows<extra></extra>",
            }
        )
    rows: list[list[int | float | str]] = [
        [name, "" if math.isnan(value) else f"{value:.9f}"]
        for name, value in zip(network.bus_ids, rho.tolist(), strict=True)
    ]
    return Figure(
        name="carbon-map",
        label="The network, each bus coloured by its carbon intensity",
        data=data,
        layout=layout,
        csv=csv_text(["bus", "t_per_mwh"], rows),
    )


def _draw_buses(trace: Trace, x: FloatArray, y: FloatArray, live: IntArray) -> Spec:
    network, rho = trace.flow.network, trace.bus_t_per_mwh[0]
    return {
        "type": "scatter",
        "mode": "markers+text" if len(network.bus_ids) <= LABELLED_MAX else "markers",
        "textposition": "top center",
        "x": x[live].tolist(),
        "y": y[live].tolist(),
        "text": [escape_label(network.bus_ids[i]) for i in live.tolist()],
        "marker": {
            "size": 12 if len(network.bus_ids) <= 2 * LABELLED_MAX else 7,
            "color": (G_PER_T * rho[live]).tolist(),
            "colorscale": SCALE,
            "cmin": 0.0,
            "cmax": max(G_PER_T * float(rho[live].max(initial=0.0)), 1e-3),
            "line": {"color": "@paper", "width": 1},
            "colorbar": COLOUR_BAR,
        },
        "hovertemplate": "%{text}: %{marker.color:.1f} g/kWh<extra></extra>",
        "showlegend": False,
    }


def sankey_figure(trace: Trace) -> Figure:
    """Draw a Sankey diagram from the largest sources to the largest loads and to losses."""
    network = trace.flow.network
    delivered, lost = _compute_deliveries(trace)
    top_sources = _find_largest(trace.flow.p_source_mw[0], SOURCES_SHOWN)
    top_loads = _find_largest(trace.flow.p_load_mw[0], LOADS_SHOWN)
    by_source = _group_other_rows(np.vstack([delivered, lost]).T, top_sources)
    table = _group_other_rows(by_source[:, :-1].T, top_loads).T
    table = np.column_stack([table, by_source[:, -1]])
    sources = [*(network.source_ids[i] for i in top_sources), "other sources"]
    loads = [*(network.load_ids[i] for i in top_loads), "other loads", "losses"]
    source_of, load_of = np.nonzero(table > 1e-9)
    link = {
        "source": source_of.tolist(),
        "target": (load_of + len(sources)).tolist(),
        "value": table[source_of, load_of].tolist(),
        "color": "@trade-fill",
        "hovertemplate": "%{source.label} to %{target.label}: %{value:.6f} MW<extra></extra>",
    }
    node = {
        "label": [escape_label(name) for name in (*sources, *loads)],
        "color": ["@bid"] * len(sources) + ["@load"] * (len(loads) - 1) + ["@offer"],
        "pad": 16,
        "thickness": 14,
        "line": {"width": 0},
        "hovertemplate": "%{label}: %{value:.6f} MW<extra></extra>",
    }
    layout = frame()
    layout.pop("xaxis")
    layout.pop("yaxis")
    rows: list[list[int | float | str]] = [
        [sources[i], loads[j], f"{table[i, j]:.9f}"]
        for i, j in zip(source_of.tolist(), load_of.tolist(), strict=True)
    ]
    return Figure(
        name="carbon-flows",
        label="Power from each source to loads and losses",
        data=[{"type": "sankey", "node": node, "link": link, "valueformat": ".4f"}],
        layout=layout,
        csv=csv_text(["source", "load", "p_mw"], rows),
    )


def _compute_deliveries(trace: Trace) -> tuple[FloatArray, FloatArray]:
    """Return the MW from each source to each load, shape (K, G), and to losses, shape (G,)."""
    flow, network = trace.flow, trace.flow.network
    delivered_mw = np.zeros((len(network.load_ids), len(network.source_ids)))
    parts = list(Tracer(network).shares(flow))
    through = np.zeros(len(network.bus_ids))
    for part in parts:
        np.add.at(through, part.bus, part.p_mw)
    load = np.zeros(len(network.bus_ids))
    np.add.at(load, network.load_bus, flow.p_load_mw[0])
    share = np.divide(
        flow.p_load_mw[0],
        load[network.load_bus],
        where=flow.p_load_mw[0] > 0.0,
        out=np.zeros(len(network.load_ids)),
    )
    for part in parts:
        for column, source in enumerate(part.sources.tolist()):
            entries = slice(part.start[column], part.start[column + 1])
            at_bus = np.zeros(len(network.bus_ids))
            at_bus[part.bus[entries]] = part.p_mw[entries] / through[part.bus[entries]]
            delivered_mw[:, source] = share * (load * at_bus)[network.load_bus]
    return delivered_mw, np.maximum(flow.p_source_mw[0] - delivered_mw.sum(axis=0), 0.0)


def _find_largest(p_mw: FloatArray, count: int) -> list[int]:
    """Return the indices of the largest positive values, in descending order."""
    order = np.argsort(-p_mw, kind="stable")[:count]
    return [int(i) for i in order if p_mw[i] > 0.0]


def _group_other_rows(rows: FloatArray, chosen: Sequence[int]) -> FloatArray:
    """Return the matrix rows at the indices `chosen`, followed by one row that sums the others."""
    others = np.delete(np.arange(len(rows)), list(chosen))
    grouped: FloatArray = np.vstack([rows[list(chosen)], rows[others].sum(axis=0, keepdims=True)])
    return grouped


def _list_segments(values: FloatArray, network: FlowNetwork) -> list[float | None]:
    """Return the coordinates of both ends of each branch, followed by None to break the line."""
    ends = zip(values[network.from_bus].tolist(), values[network.to_bus].tolist(), strict=True)
    return [value for start, end in ends for value in (start, end, None)]


def _lay_out_tree(network: FlowNetwork, p_source_mw: FloatArray) -> tuple[FloatArray, FloatArray]:
    """Lay out buses as a tree: x is the depth from an island's largest source, y leaf order."""
    buses = len(network.bus_ids)
    neighbours: list[list[int]] = [[] for _ in range(buses)]
    for start, other in zip(network.from_bus.tolist(), network.to_bus.tolist(), strict=True):
        neighbours[start].append(other)
        neighbours[other].append(start)
    power = np.zeros(buses)
    np.add.at(power, network.source_bus, p_source_mw)
    depth = np.full(buses, -1.0)
    parent = np.full(buses, -1, dtype=np.int64)
    order: list[int] = []
    for root in np.argsort(-power, kind="stable").tolist():
        if depth[root] >= 0:
            continue
        depth[root], stack = 0.0, [root]
        while stack:
            bus = stack.pop()
            order.append(bus)
            for other in neighbours[bus]:
                if depth[other] < 0:
                    depth[other], parent[other] = depth[bus] + 1, bus
                    stack.append(other)
    height, children, rows = np.zeros(buses), np.zeros(buses), 0
    # In depth-first order, each leaf gets its own row and each inner bus the mean of its children.
    for bus in order:
        if not any(parent[other] == bus for other in neighbours[bus]):
            height[bus], rows = rows, rows + 1
    for bus in reversed(order):
        if children[bus]:
            height[bus] /= children[bus]
        if parent[bus] >= 0:
            height[parent[bus]] += height[bus]
            children[parent[bus]] += 1
    return depth, -height
