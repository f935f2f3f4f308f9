"""The summary of a sweep as a self-contained HTML page: costs, gains and the peak import."""

from typing import TYPE_CHECKING

from gridpact.core.text.markup import Html, joined, tag
from gridpact.simulation.comparison.statistics import ALL_MEMBERS
from gridpact.simulation.comparison.sweep_summary import (
    COST,
    COST_MEANING,
    COST_WITHOUT,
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
    describe_periods,
    explain_intervals,
    split_summary,
)
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.document import document
from gridpact.simulation.reports.page.elements import (
    Heading,
    Section,
    build_plot_section,
    rest_note,
    wide_table,
)
from gridpact.simulation.reports.page.plots import Figure, Spec, escape_label, frame, title

if TYPE_CHECKING:
    from collections.abc import Sequence

    import polars as pl

COMBINATIONS_MAX = 60
"""Combinations that the page shows; more would not be readable."""
LABEL_LETTERS = 19
"""Length at which a value is shortened on an axis."""
MARKERS = (("pv", "square"), ("trade", "diamond"), ("bid", "triangle-up"), ("offer", "hexagon"))
"""Colour and symbol of each kind of equipment, and then of each named group."""
SPREAD = 0.6
"""Share of the distance between two combinations over which their markers are spread."""
NARROW_MARGINS_PX, NARROW_LINE_PX, NARROW_MARKER_PX = 100, 20, 12
"""Height of a chart on a phone: its axis, a line of a label or of the legend, and a marker."""

Series = tuple[str, Metric, str, Spec]
"""A series of a chart: its name, its metric, its group and its marker."""


def render_sweep(
    runs: pl.DataFrame, summary: pl.DataFrame, name: str, currency: str, warning: str
) -> str:
    """Return the page for the tables `runs` and `summary` of a sweep; `warning` may be empty."""
    fields, combinations = split_summary(summary)
    shown = combinations[:COMBINATIONS_MAX]
    markers = _choose_markers([group for combination in shown for group in combination.groups])
    gains, losing = (
        [(group, metric, group, marker) for group, marker in markers.items()]
        for metric in (GAIN, LOSING)
    )
    costs, peaks = _pair_series(COST_WITHOUT, COST), _pair_series(PEAK_WITHOUT, PEAK)
    charts = {
        "cost": ("Cost per member", COST_MEANING, costs),
        "gain": ("Gain per member", "The mean gain of each group, over the whole run.", gains),
        "losing": ("Who loses", "The share of each group that is worse off.", losing),
        "peak": ("Peak import", "The highest net import of all members in one slot.", peaks),
    }
    sections = [
        build_plot_section(
            key, heading, text, _draw(key, text, series, fields, shown, currency), name
        )
        for key, (heading, text, series) in charts.items()
    ]
    if all(combination.scale(LOSING).mean == 0 for combination in shown):
        sections[2] = Section("losing", "Who loses", tag("p", "Nobody is worse off in these runs."))
    sections.append(Section("figures", "All figures", _render_tables(fields, shown, currency)))
    lead = (
        f"{describe_periods(runs)} A member's gain is its total with the market minus its total in "
        f"the same run without one. Groups overlap. {explain_intervals(combinations)}"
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


def _pair_series(without_market: Metric, with_market: Metric) -> list[Series]:
    """Return the series that compare all members without a market and with it."""
    hollow = {"color": "@grid", "symbol": "circle-open"}
    return [
        ("without a market", without_market, ALL_MEMBERS, hollow),
        ("with the market", with_market, ALL_MEMBERS, {"color": "@trade", "symbol": "circle"}),
    ]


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
                "hovertemplate": f"{legend}: %{{text}} {escape_label(unit)}<extra></extra>",
            }
        )
        key = (group, metric.name)
        rows += [[*c.values, *key, *c.estimates[key]] for c in combinations if key in c.estimates]
    layout = frame()
    layout["xaxis"] |= {
        "title": title("<br>".join(map(escape_label, fields))),
        "tickvals": positions,
        "ticktext": ["<br>".join(map(_shorten, c.values)) for c in combinations],
        "range": [-0.5, len(combinations) - 0.5],
        "showgrid": False,
        "minor": {"tick0": 0.5, "dtick": 1, "showgrid": True, "gridcolor": "@line"},
    }
    layout["yaxis"] |= {"title": title(escape_label(unit)), "zeroline": True, "rangemode": "tozero"}
    layout["showlegend"] = True
    row_px = max(NARROW_LINE_PX * len(fields), NARROW_MARKER_PX * len(series))
    height_px = NARROW_MARGINS_PX + NARROW_LINE_PX * len(series) + row_px * len(combinations)
    layout["meta"] = {"narrow": _transpose(data, layout | {"height": height_px})}
    header = [*fields, "group", "metric", "seeds", "mean", "low", "high"]
    return Figure(name, label, data, layout, csv_text(header, rows))


def _transpose(data: Sequence[Spec], layout: Spec) -> Spec:
    """Return a chart with its combinations from top to bottom, where a phone has room for them."""
    swapped = {"x": "y", "y": "x", "error_y": "error_x"}
    rows = layout["xaxis"] | {"range": layout["xaxis"]["range"][::-1], "fixedrange": True}
    return {
        "data": [{swapped.get(key, key): value for key, value in s.items()} for s in data],
        "layout": layout
        | {
            "xaxis": layout["yaxis"],
            "yaxis": rows,
            "legend": layout["legend"] | {"y": 1},
            "dragmode": False,  # a finger on the chart scrolls the page
        },
    }


def _shorten(value: str) -> str:
    # Keep both ends, because variants of one function or file differ only at the end.
    half = LABEL_LETTERS // 2
    return escape_label(value if len(value) <= LABEL_LETTERS else f"{value[:half]}…{value[-half:]}")


def _render_tables(
    fields: Sequence[str], combinations: Sequence[Combination], currency: str
) -> Html:
    def render(name: str, metrics: Sequence[Metric], *, by_group: bool = False) -> Html:
        # The values share one column, so that a phone shows figures beside them.
        headings = [
            Heading("Group" if by_group else "Values", ", ".join(fields), holds="words"),
            *(
                Heading("\n".join(metric.title.rsplit(" ", 1)), metric.unit.format(currency))
                for metric in metrics
            ),
            Heading("Seeds"),
        ]
        rows = (
            [
                joined(group, tag("small", ", ".join(c.values)))
                if by_group
                else ", ".join(c.values),
                *(c.format(metric, group) for metric in metrics),
                str(c.estimates[group, GAIN.name].seeds),
            ]
            for c in combinations
            for group in (c.groups if by_group else [ALL_MEMBERS])
        )
        return joined(tag("h3", name), wide_table(name, headings, rows))

    return joined(
        render("All members", (COST, GAIN, COST_WITHOUT)),
        render("Groups", (COST, GAIN, WORST, LOSING, GINI, MEMBERS), by_group=True),
        render("Peak import", (PEAK, PEAK_WITHOUT, PEAK_CHANGE)),
    )
