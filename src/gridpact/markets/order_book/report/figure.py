"""Plot of one order book: demand curve, supply curve and traded volume."""

from gridpact.core.text.amounts import kwh_text, mean_price_text, price_text
from gridpact.core.units import INT64_MAX, MICRO_PER_CURRENCY, WH_PER_KWH
from gridpact.markets.order_book.report.curves import OrderBook, Step
from gridpact.simulation.reports.export.tables import csv_text
from gridpact.simulation.reports.page.plots import (
    Figure,
    Spec,
    band,
    edge_note,
    frame,
    level,
    title,
)


def order_book_figure(book: OrderBook, currency: str, *, at_the_curves: bool = True) -> Figure:
    """Plot one slot's demand and supply between the tariffs, with the traded volume.

    Args:
        at_the_curves: whether trades follow the curves, so that the area between is the surplus.
    """
    tariff = book.slot.state.tariff
    retail = tariff.retail_micro_per_kwh / MICRO_PER_CURRENCY
    feed_in = tariff.feed_in_micro_per_kwh / MICRO_PER_CURRENCY
    data = [
        _curve("Bids, highest first", book.demand, "bid", currency),
        _curve("Offers, lowest first", book.supply, "offer", currency),
    ]
    layout = frame()
    layout["hovermode"] = "closest"
    layout["showlegend"] = True
    layout["shapes"] = [band(feed_in, retail), level(retail, "solid"), level(feed_in, "dot")]
    layout["annotations"] = [
        edge_note(f"Retail tariff {price_text(tariff.retail_micro_per_kwh)}", retail),
        edge_note(f"Feed-in tariff {price_text(tariff.feed_in_micro_per_kwh)}", feed_in),
    ]
    layout["xaxis"] |= {
        "title": title("Cumulative energy (kWh)"),
        "range": [0, _drawn_wh(book) / WH_PER_KWH],
    }
    layout["yaxis"] |= {
        "title": title(f"{currency}/kWh"),
        "range": [0, 1.12 * max(retail, *(y for curve in data for y in curve["y"]))],
        "tickformat": ".2f",
    }
    if book.prices:
        height = book.prices[-1].price_micro_per_kwh / MICRO_PER_CURRENCY
        paid = _curve("Price of the trades", book.prices, "trade", currency, book.first_stage_wh)
        paid["line"]["dash"] = "8px,5px"  # in pay-as-bid it would hide the demand curve
        data += [paid, *_second_stage(book)]
        if at_the_curves:
            data = [_gain_area(book), *data, _meeting_point(book, height)]
        layout["shapes"].append(_traded_line(book, height))
        layout["annotations"].append(_traded_note(book, currency))
    return Figure(
        name="order-book",
        label="Demand and supply of one slot as price over energy, with the traded energy",
        data=data,
        layout=layout,
        csv=_book_csv(book),
    )


def _corners(queue: tuple[Step, ...], up_to_wh: int) -> list[tuple[float, float]]:
    """Return (kWh, currency per kWh) at both ends of each step, up to `up_to_wh`."""
    corners = []
    for step in queue:
        start_wh = step.until_wh - step.energy_wh
        if start_wh >= up_to_wh:
            break
        price = step.price_micro_per_kwh / MICRO_PER_CURRENCY
        corners.append((start_wh / WH_PER_KWH, price))
        corners.append((min(step.until_wh, up_to_wh) / WH_PER_KWH, price))
    return corners


def _curve(
    name: str, queue: tuple[Step, ...], colour: str, currency: str, up_to_wh: int = INT64_MAX
) -> Spec:
    """Draw a merit order as a step curve, with one step per order."""
    corners = _corners(queue, up_to_wh)
    texts = [
        f"{price_text(step.price_micro_per_kwh)} {currency}/kWh"
        f"<br>{kwh_text(step.energy_wh, 3)} kWh, cumulative {kwh_text(step.until_wh, 3)} kWh"
        for step in queue
        for _ in range(2)
    ]
    return {
        "type": "scatter",
        "name": name,
        "x": [x for x, _ in corners],
        "y": [y for _, y in corners],
        "text": texts[: len(corners)],
        "mode": "lines",
        "line": {"color": f"@{colour}", "width": 2.5, "simplify": False},
        "hovertemplate": "%{text}<extra></extra>",
    }


def _gain_area(book: OrderBook) -> Spec:
    """Shade the total surplus: the area between the curves, up to the traded volume."""
    outline = _corners(book.demand, book.first_stage_wh)
    outline += reversed(_corners(book.supply, book.first_stage_wh))
    return {
        "type": "scatter",
        "name": "Gain of both sides",
        "x": [x for x, _ in outline],
        "y": [y for _, y in outline],
        "mode": "lines",
        "line": {"width": 0},
        "fill": "toself",
        "fillcolor": "@trade-fill",
        "hoverinfo": "skip",
        "legendrank": 2000,
    }


def _meeting_point(book: OrderBook, height: float) -> Spec:
    """Mark where the curves cross."""
    traded = kwh_text(book.first_stage_wh, 3)
    return {
        "type": "scatter",
        "name": "Clearing point",
        "x": [book.first_stage_wh / WH_PER_KWH],
        "y": [height],
        "mode": "markers",
        "marker": {"size": 11, "color": "@trade", "line": {"color": "@paper", "width": 2}},
        "hovertemplate": f"Clearing point: {traded} kWh<extra></extra>",
        "showlegend": False,
    }


def _second_stage(book: OrderBook) -> list[Spec]:
    """Draw the second-stage trades at the reference price, if there are any."""
    state = book.slot.state
    if not state.second_stage_wh:
        return []
    price = state.reference_price_micro_per_kwh / MICRO_PER_CURRENCY
    return [
        {
            "type": "scatter",
            "name": "Second stage, at the reference price",
            "x": [book.first_stage_wh / WH_PER_KWH, state.traded_wh / WH_PER_KWH],
            "y": [price, price],
            "mode": "lines",
            "line": {"color": "@trade", "width": 4, "dash": "dash"},
            "hovertemplate": f"Second stage: {kwh_text(state.second_stage_wh, 3)} kWh"
            "<extra></extra>",
        }
    ]


def _drawn_wh(book: OrderBook) -> int:
    """Return the end of the energy axis: the longer curve, at most 3 times the traded volume."""
    longest = max(queue[-1].until_wh for queue in (book.demand, book.supply) if queue)
    traded = book.slot.state.traded_wh
    return min(longest, 3 * traded) if traded else longest


def _traded_note(book: OrderBook, currency: str) -> Spec:
    """Return the plot annotation with the traded energy and price, just above the energy axis."""
    state = book.slot.state
    price = mean_price_text(state.turnover_nano, state.traded_wh, currency)
    word = "at" if len(book.prices) == 1 and not state.second_stage_wh else "mean"
    left = 2 * book.first_stage_wh > _drawn_wh(book)
    return {
        "x": book.first_stage_wh / WH_PER_KWH,
        "y": 0,
        "text": f"<b>{kwh_text(state.traded_wh)} kWh traded</b><br>{word} {price}",
        "showarrow": False,
        "xanchor": "right" if left else "left",
        "yanchor": "bottom",
        "xshift": -4 if left else 4,
        "align": "right" if left else "left",
        "font": {"color": "@trade"},
    }


def _traded_line(book: OrderBook, height: float) -> Spec:
    """Draw a vertical line at the traded volume, from the axis up to the last price."""
    at = book.first_stage_wh / WH_PER_KWH
    return {
        "type": "line",
        "x0": at,
        "x1": at,
        "y0": 0,
        "y1": height,
        "line": {"color": "@trade", "width": 1.5, "dash": "dot"},
    }


def _book_csv(book: OrderBook) -> str:
    """Return both curves as CSV, without the senders' names, which are private."""
    rows: list[list[int | float | str]] = [
        [side, step.price_micro_per_kwh, step.energy_wh, step.until_wh]
        for side, queue in (("bid", book.demand), ("offer", book.supply))
        for step in queue
    ]
    return csv_text(["side", "price_micro_per_kwh", "energy_wh", "added_up_wh"], rows)
