"""The summary of a sweep as a self-contained HTML page: gains by group, and the peak import."""

from __future__ import annotations

from html import escape
from typing import TYPE_CHECKING

from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.reports.comparison.statistics import ALL_MEMBERS
from gridpact.simulation.reports.comparison.sweep_summary import (
    GAIN,
    GINI,
    LOSING,
    MEMBERS,
    PEAK,
    PEAK_CHANGE,
    PEAK_WITHOUT,
    WORST,
    Combination,
    Metric,
    explain_intervals,
    split_summary,
)
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    plotted,
    rest_note,
    wide_table,
)
from gridpact.simulation.reports.page.plots import Figure, Spec, frame, title

if TYPE_CHECKING:
    from collections.abc import Sequence

    import polars as pl

COMBINATIONS_MAX = 60
"""Combinations that the page shows; more would not be readable."""
LABEL_LETTERS = 18
"""Length at which a value is cut off on an axis."""
MARKERS = (("pv", "square"), ("trade", "diamond"), ("bid", "triangle-up"), ("offer", "hexagon"))
"""Colour and symbol of each kind of equipment, and then of each named group."""
SPREAD = 0.6
"""Share of the distance between two combinations over which their markers are spread."""

Series = tuple[str, Metric, str, Spec]
"""A series of a chart: its name, its metric, its group and its marker."""


def render_sweep(summary: pl.DataFrame, name: str, currency: str, warning: str) -> str:
    """Return the page for the table `summary` of a sweep; `warning` may be empty."""
    fields, combinations = split_summary(summary)
    shown = combinations[:COMBINATIONS_MAX]
    markers = _choose_markers([group for combination in shown for group in combination.groups])
    gains, losing = (
        [(group, metric, group, marker) for group, marker in markers.items()]
        for metric in (GAIN, LOSING)
    )
    peaks = [
        (
            "without a market",
            PEAK_WITHOUT,
            ALL_MEMBERS,
            {"color": "@grid", "symbol": "circle-open"},
        ),
        ("with the market", PEAK, ALL_MEMBERS, {"color": "@trade", "symbol": "circle"}),
    ]
    charts = {
        "gain": ("Gain per member", "The mean gain of each group, over the whole run.", gains),
        "losing": ("Who loses", "The share of each group that is worse off.", losing),
        "peak": ("Peak import", "The highest net import of all members in one slot.", peaks),
    }
    sections = [
        plotted(key, heading, text, _draw(key, text, series, fields, shown, currency), name)
        for key, (heading, text, series) in charts.items()
    ]
    if not any(combination.scale(LOSING).mean for combination in shown):
        sections[1] = Section("losing", "Who loses", tag("p", "Nobody is worse off in these runs."))
    sections.append(Section("figures", "All figures", _render_tables(fields, shown, currency)))
    lead = (
        "A member's gain is its total with the market minus its total in the same run without "
        f"one. Groups overlap. {explain_intervals(combinations)}"
    )
    links = (tag("a", section.title, href=f"#{section.name}") for section in sections)
    header = tag(
        "header",
        tag("div", tag("strong", "gridpact"), tag("span", f"Sweep of {name}"), class_="masthead"),
        tag("h1", "Who gains from the market"),
        tag("p", lead, class_="lead"),
        tag("p", warning) if warning else Html(),
        rest_note(len(shown), len(combinations), "summary.parquet has all combinations"),
        tag("nav", *links, aria_label="Parts of this page"),
    )
    body = joined(header, tag("main", *(section.html for section in sections)))
    figures = [figure for section in sections for figure in section.figures]
    return document(f"{name}: sweep", body, figures)


def _choose_markers(groups: Sequence[str]) -> dict[str, Spec]:
    """Return a marker for each group; members without some equipment get its marker unfilled."""
    families: dict[str, set[str]] = {}
    for group in groups:
        if group != ALL_MEMBERS:
            families.setdefault(group.replace("without ", "with "), set()).add(group)
    markers: dict[str, Spec] = {ALL_MEMBERS: {"color": "@ink", "symbol": "circle"}}
    for index, family in enumerate(families.values()):
        cycle, position = divmod(index, len(MARKERS))
        colour, symbol = MARKERS[position][0], MARKERS[(position + cycle) % len(MARKERS)][1]
        for group in sorted(family):
            fill = "-open" if group.startswith("without ") else ""
            markers[group] = {"color": f"@{colour}", "symbol": symbol + fill}
    return markers


def _draw(
    name: str,
    label: str,
    series: Sequence[Series],
    fields: Sequence[str],
    combinations: Sequence[Combination],
    currency: str,
) -> Figure:
    """Draw each series as a marker with an error bar for each combination."""
    unit = series[0][1].unit.format(currency)
    positions = list(range(len(combinations)))
    data, rows = [], []
    for index, (legend, metric, group, marker) in enumerate(series):
        _, means, lows, highs = zip(*(c.scale(metric, group) for c in combinations), strict=True)
        below, above = (
            [
                None if end is None else abs(end - mean)
                for mean, end in zip(means, ends, strict=True)
            ]
            for ends in (lows, highs)
        )
        offset = SPREAD * ((index + 0.5) / len(series) - 0.5)
        data.append(
            {
                "type": "scatter",
                "mode": "markers",
                "name": legend,
                "cliponaxis": False,
                "x": [position + offset for position in positions],
                "y": means,
                "error_y": {
                    "array": above,
                    "arrayminus": below,
                    "color": marker["color"],
                    "width": 0,
                    "thickness": 1,
                },
                "marker": marker | {"size": 8},
                "text": [combination.format(metric, group) for combination in combinations],
                "hovertemplate": f"{legend}: %{{text}} {_escape(unit)}<extra></extra>",
            }
        )
        key = (group, metric.name)
        rows += [[*c.values, *key, *c.estimates[key]] for c in combinations if key in c.estimates]
    layout = frame()
    layout["xaxis"] |= {
        "title": title("<br>".join(map(_escape, fields))),
        "tickvals": positions,
        "ticktext": ["<br>".join(map(_shorten, c.values)) for c in combinations],
        "range": [-0.5, len(combinations) - 0.5],
        "showgrid": False,
        "minor": {"tick0": 0.5, "dtick": 1, "showgrid": True, "gridcolor": "@line"},
    }
    layout["yaxis"] |= {"title": title(_escape(unit)), "zeroline": True, "rangemode": "tozero"}
    layout["showlegend"] = True
    header = [*fields, "group", "metric", "seeds", "mean", "low", "high"]
    return Figure(name, label, data, layout, csv_text(header, rows))


def _shorten(value: str) -> str:
    return _escape(value if len(value) <= LABEL_LETTERS else f"{value[: LABEL_LETTERS - 1]}…")


def _escape(text: str) -> str:
    """Keep Plotly from reading a user's text as markup, and the page's script as a colour."""
    return escape(text, quote=False).replace("@", "&#64;")


def _render_tables(
    fields: Sequence[str], combinations: Sequence[Combination], currency: str
) -> Html:
    def list_headings(names: Sequence[str], metrics: Sequence[Metric]) -> list[Heading]:
        parts = (name.rpartition(".") for name in names)
        return [
            *(Heading(key, table, holds="words") for table, _, key in parts),
            Heading("Seeds"),
            *(Heading(metric.title, metric.unit.format(currency)) for metric in metrics),
        ]

    of_groups, of_peaks = (MEMBERS, GAIN, WORST, LOSING, GINI), (PEAK_WITHOUT, PEAK, PEAK_CHANGE)
    group_rows = (
        [
            *combination.values,
            group,
            str(combination.estimates[group, GAIN.name].seeds),
            *(combination.format(metric, group) for metric in of_groups),
        ]
        for combination in combinations
        for group in combination.groups
    )
    peak_rows = ([*c.values, str(c.seeds), *map(c.format, of_peaks)] for c in combinations)
    return joined(
        tag("h3", "Gains"),
        wide_table("Gains", list_headings([*fields, "Group"], of_groups), group_rows),
        tag("h3", "Peak import"),
        wide_table("Peak import", list_headings(fields, of_peaks), peak_rows),
    )
