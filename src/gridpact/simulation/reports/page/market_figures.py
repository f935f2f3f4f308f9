"""The plots of prices and of energy over time."""

from gridpact.core.model import RunResult
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.simulation.reports.export.columns import SLOTS
from gridpact.simulation.reports.export.tables import table_csv
from gridpact.simulation.reports.page.plots import Figure, Spec, bars_of, steps, title, two_panels
from gridpact.simulation.reports.timeline import Timeline


def price_figure(result: RunResult, timeline: Timeline) -> Figure:
    """Draw the mean trade price between the two tariffs; below it the traded energy."""
    currency = result.scenario.currency
    price = f"%{{y:.4f}} {currency}/kWh"
    retail, mean, feed_in = (
        steps(timeline, name, timeline.values(column, MICRO_PER_CURRENCY), colour, price)
        for name, column, colour in (
            ("Retail tariff", "retail_micro", "grid"),
            ("Mean trade price", "mean_micro", "trade"),
            ("Feed-in tariff", "feed_in_micro", "grid"),
        )
    )
    mean |= {"mode": "lines+markers", "marker": _mark_isolated_values(mean["y"])}
    feed_in["line"]["dash"] = "dot"
    traded = bars_of(timeline, "Traded energy", timeline.kwh("delivered_wh"), "trade")
    layout = two_panels(timeline)
    layout["yaxis"] |= {
        "domain": [0.40, 1],
        "title": title(f"{currency}/kWh"),
        "rangemode": "tozero",
        "tickformat": ".2f",
    }
    layout["yaxis2"] |= {
        "domain": [0, 0.32],
        "title": title("kWh"),
        "rangemode": "nonnegative",
    }
    columns = ["retail_micro_per_kwh", "feed_in_micro_per_kwh", "network_fee_micro_per_kwh"]
    columns += ["orders", "trades", "traded_wh", "second_stage_wh", "turnover_nano"]
    return Figure(
        name="prices",
        label="Retail tariff, mean trade price, feed-in tariff and traded energy over time",
        data=[retail, mean, feed_in, traded],
        layout=layout,
        csv=table_csv(result, SLOTS, columns + _list_curtailed(timeline)),
    )


def _list_curtailed(timeline: Timeline) -> list[str]:
    """Return the column that a CSV needs if the energy drawn is less than `traded_wh`."""
    is_less = timeline.values("delivered_wh") != timeline.values("traded_wh")
    return ["curtailed_wh"] if is_less else []


def energy_figure(
    result: RunResult, timeline: Timeline, consumption: str, generation: str
) -> Figure:
    """Draw consumption, generation and trades; below them the exchange with the grid."""
    energy = "%{y:.2f} kWh"
    name, used = (words[0].upper() + words[1:] for words in (generation, consumption))
    pv = steps(timeline, name, timeline.kwh("pv_wh"), "pv", energy)
    pv |= {"fill": "tozeroy", "fillcolor": "@pv-fill"}
    load = steps(timeline, used, timeline.kwh("load_wh"), "load", energy)
    traded = steps(timeline, "Traded", timeline.kwh("delivered_wh"), "trade", energy)
    imported = bars_of(timeline, "From the grid", timeline.kwh("grid_import_wh"), "grid")
    exported = bars_of(timeline, "To the grid", timeline.kwh("grid_export_wh"), "grid-light")
    exported["customdata"] = exported["y"]
    exported["y"] = [0.0 - value for value in exported["y"]]
    exported["hovertemplate"] = "%{customdata:.2f} kWh"
    layout = two_panels(timeline)
    layout["barmode"] = "relative"
    layout["yaxis"] |= {"domain": [0.46, 1], "title": title("kWh"), "rangemode": "tozero"}
    layout["yaxis2"] |= {"domain": [0, 0.38], "title": title("kWh"), "zeroline": True}
    columns = ["load_wh", "pv_wh", "metered_net_wh", "traded_wh"]
    columns += ["grid_import_wh", "grid_export_wh"]
    return Figure(
        name="energy",
        label=f"{used}, {generation}, traded energy, and exchange with the grid over time",
        data=[pv, load, traded, imported, exported],
        layout=layout,
        csv=table_csv(result, SLOTS, columns + _list_curtailed(timeline)),
    )


def _mark_isolated_values(values: list[float | None]) -> Spec:
    """Return markers for isolated values, which a line cannot show."""
    around = zip([None, *values], values, [*values[1:], None], strict=False)
    sizes = [
        6 if value is not None and before is None and after is None else 0
        for before, value, after in around
    ]
    return {"size": sizes, "color": "@trade", "line": {"width": 0}}
