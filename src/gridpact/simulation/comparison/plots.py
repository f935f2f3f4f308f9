"""Plots of the market comparison: gains per member, and traded and imported energy over time."""

from collections.abc import Callable, Sequence
from textwrap import wrap

import polars as pl

from gridpact.core.units import NANO_PER_CURRENCY, WH_PER_KWH
from gridpact.simulation.comparison.metrics import Comparison, MarketDay
from gridpact.simulation.comparison.rows import column_name
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import Figure, Spec, frame, one_panel, steps, title

COLOURS = ("grid", "trade", "bid", "offer", "pv", "load")
DASHES = ("solid", "dash", "dot")
"""Line styles that distinguish markets when the colours run out."""
LEGEND_LETTERS = 36
"""Number of legend characters that fit on one line on a phone."""


def gains_figure(comparison: Comparison) -> Figure:
    """Draw a dot for each member in each market."""
    markets = comparison.markets
    layout = frame()
    layout["showlegend"] = False
    layout["xaxis"] |= {"title": title(comparison.currency), "zeroline": True}
    layout["yaxis"] |= {"autorange": "reversed"}
    return Figure(
        name="gains",
        label="Gain of each member in each market",
        data=[_draw_dots(day, comparison.currency) for day in markets],
        layout=layout,
        csv=csv_text(
            ["participant", *(f"{day.market}_nano" for day in markets)],
            [
                [name, *(day.gains_nano.get(name, 0) for day in markets)]
                for name in sorted(comparison.days[0].gains_nano)
            ],
        ),
    )


def _draw_dots(day: MarketDay, currency: str) -> Spec:
    """Return a box plot that shows only its points, with jitter."""
    return {
        "type": "box",
        "orientation": "h",
        "name": day.market,
        "x": [nano / NANO_PER_CURRENCY for nano in day.gains_nano.values()],
        "text": list(day.gains_nano),
        "boxpoints": "all",
        "pointpos": 0,
        "jitter": 0.7,
        "fillcolor": "rgba(0,0,0,0)",
        "line": {"width": 0},
        "marker": {"color": "@trade", "size": 6, "opacity": 0.55},
        "hoveron": "points",
        "hovertemplate": f"%{{text}}: %{{x:+.2f}} {currency}<extra></extra>",
    }


def traded_figure(comparison: Comparison) -> Figure:
    """Draw the energy traded between members over the day."""
    return _draw_over_day(
        comparison,
        comparison.markets,
        "traded",
        "Energy traded between members over the day, by market",
        lambda drawn: drawn["traded_wh"],
    )


def import_figure(comparison: Comparison) -> Figure:
    """Draw the net import of all members over the day; exports are negative."""
    return _draw_over_day(
        comparison,
        comparison.days,
        "import",
        "Energy that all members together drew from outside over the day, by market",
        lambda drawn: drawn["grid_import_wh"] - drawn["grid_export_wh"],
    )


def _draw_over_day(
    comparison: Comparison,
    days: Sequence[MarketDay],
    name: str,
    label: str,
    read_wh: Callable[[pl.DataFrame], pl.Series],
) -> Figure:
    """Draw a line for each market; markets with the same values share one, which names them all."""
    timeline = comparison.days[0].timeline
    names_by_values: dict[tuple[int, ...], list[str]] = {}
    series = {day.market: tuple(read_wh(day.timeline.steps)) for day in days}
    for day in days:
        names_by_values.setdefault(series[day.market], []).append(column_name(day))
    indices = {column_name(day): index for index, day in enumerate(comparison.days)}
    data = []
    for values_wh, names in names_by_values.items():
        cycle, colour = divmod(indices[names[0]], len(COLOURS))
        values = [wh / WH_PER_KWH for wh in values_wh]
        line = steps(
            timeline,
            "<br>".join(wrap(", ".join(names), LEGEND_LETTERS, break_on_hyphens=False)),
            values,
            COLOURS[colour],
            "%{y:.2f} kWh",
        )
        line["line"]["dash"] = DASHES[cycle % len(DASHES)]
        data.append(line)
    layout = one_panel(timeline)
    layout["yaxis"] |= {"title": title("kWh"), "zeroline": True}
    layout["showlegend"] = True
    rows = zip(timeline.starts, *series.values(), strict=True)
    columns = [f"{market}_wh" for market in series]
    return Figure(name, label, data, layout, csv_text(["start_local", *columns], map(list, rows)))
