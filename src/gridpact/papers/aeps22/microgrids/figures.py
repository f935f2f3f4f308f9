"""Plots of the microgrid study, with their titles and captions."""

from collections.abc import Sequence

import numpy as np

from gridpact.core.model import Agreement
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, UWH_PER_KWH, WH_PER_KWH
from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.papers.aeps22.microgrids.payments import DeliveryCost, day_surpluses_nano, pairs_of
from gridpact.papers.aeps22.microgrids.penalties import Comparison
from gridpact.papers.aeps22.microgrids.rolling_day import Day
from gridpact.papers.plots import Bars, Line, Plot, draw_bars, draw_lines

COLOURS = ("a", "b", "c", "d", "e", "grid")
HOURS = "hour of the day"


def step_line(name: str, values: Sequence[float], colour: str, *, dashed: bool = False) -> Line:
    """Return a step curve that holds each value until the end of its slot."""
    xs = range(len(values) + 1)
    return Line(name, xs, [*values, values[-1]], colour, dashed=dashed, steps=True)


def positions_plot(window: MicrogridWindow, day: Day, plain: Day | None = None) -> Plot:
    """Plot each microgrid's hourly net sales: the paper's figure 3.

    Args:
        plain: the day without a premium on green energy, which is drawn with dashes.
    """

    def sold_kwh(agreement: Agreement) -> float:
        sold_wh = sum(flow.energy_wh for flow in agreement.sales)
        return (sold_wh - sum(flow.energy_wh for flow in agreement.purchases)) / WH_PER_KWH

    def draw(shown: Day, label: str, *, dashed: bool = False) -> list[Line]:
        return [
            step_line(
                name + label,
                [sold_kwh(slot.agreements[number]) for slot in shown.slots],
                colour,
                dashed=dashed,
            )
            for number, (name, colour) in enumerate(zip(window.ids, COLOURS, strict=False))
        ]

    return draw_lines(
        "positions",
        "Hourly net sales of each microgrid",
        "Sales are above zero and purchases below, with rolling clearing and perfect forecasts. "
        "MG2 and MG3 sell, and MG1 and MG4 buy. Other plans of equal cost can have different "
        "hourly volumes.",
        (HOURS, "kWh in the hour"),
        draw(day, " (G)") + draw(plain, " (N)", dashed=True) if plain else draw(day, ""),
    )


def storage_plot(window: MicrogridWindow, day: Day) -> Plot:
    """Plot the state of charge of each storage."""
    lines = []
    for number, (name, colour) in enumerate(zip(window.ids, COLOURS, strict=False)):
        start = window.bids[number].storage.content_start_uwh
        content_uwh = [start, *(slot.content_uwh[number] for slot in day.slots)]
        lines.append(
            Line(name, range(len(content_uwh)), [uwh / UWH_PER_KWH for uwh in content_uwh], colour)
        )
    return draw_lines(
        "storage",
        "State of charge",
        "Measured at the storage output, with rolling clearing and perfect forecasts. The units "
        "store only green energy and end the day at their initial level. They are identical and "
        "see the same prices, so their curves overlap for most of the day.",
        (HOURS, "kWh"),
        lines,
    )


def price_plot(window: MicrogridWindow, day: Day, outside: int, total: int) -> Plot:
    """Plot pairwise prices and the tariffs; `outside` of `total` prices lie outside these."""
    prices = np.array(
        [pairs_of(window, slot, period).prices for period, slot in enumerate(day.slots)]
    )
    lines: list[Line] = []
    for seller, buyer in np.argwhere(np.isfinite(prices).any(axis=0)).tolist():
        name = f"{window.ids[seller]} to {window.ids[buyer]}"
        colour = COLOURS[len(lines) % len(COLOURS)]
        lines.append(step_line(name, prices[:, seller, buyer].tolist(), colour))
    terms = window.terms
    retail = [price / MICRO_PER_CURRENCY for price in terms.retail_micro_per_kwh]
    feed_in = [price / MICRO_PER_CURRENCY for price in terms.feed_in_micro_per_kwh]
    return draw_lines(
        "prices",
        "One possible set of pairwise prices",
        "Only each microgrid's total transfer is determined; with two sellers and two buyers, "
        "many sets of prices realise it. These are the closest to the midpoint of the tariffs. "
        f"Equal gains push them far from it: {outside} of {total} lie below the feed-in price or "
        "above the buyer's shortfall cost. A gap means that nothing is sold.",
        (HOURS, "USD/kWh"),
        [
            *lines,
            step_line("retail", retail, "grid"),
            step_line("feed-in", feed_in, "grid", dashed=True),
        ],
    )


def penalty_plot(compared: Sequence[Comparison]) -> Plot:
    """Draw penalties of all sellers by error model."""
    bars = []
    for name, colour in (("unified", "grid"), ("rolling", "a")):
        sums = [
            [sum(getattr(sample, name)) for sample in comparison.played] for comparison in compared
        ]
        errors = [float(np.std(sample, ddof=1) / len(sample) ** 0.5) for sample in sums]
        bars.append(Bars(name, [float(np.mean(sample)) for sample in sums], colour, errors))
    return draw_bars(
        "penalties",
        "Penalties for undelivered energy",
        "Daily total of all sellers, as a mean over seeds with its standard error. Both methods "
        "see the same forecasts, so their difference is more certain than the error bars "
        "suggest. The saving of rolling clearing depends on how fast errors grow with lead time, "
        "whose formula our copy of the paper lacks.",
        ("forecast error", "USD per day"),
        [comparison.error for comparison in compared],
        bars,
    )


def surplus_plot(day: Day) -> Plot:
    """Plot each slot's surplus when paid by first period and when paid by remaining savings."""
    first = [
        clearing.first_surplus_nano / NANO_PER_CURRENCY if clearing is not None else 0.0
        for clearing in day.windows
    ]
    left = [nano / NANO_PER_CURRENCY for nano in day_surpluses_nano(day)]
    return draw_lines(
        "surpluses",
        "Surplus distributed in each hour",
        f"Rolling clearing with perfect forecasts. The first rule distributes {sum(first):,.0f} "
        f"USD over the day, and the second {sum(left):,.0f} USD, which is the day's surplus. "
        "Storage shifts gains between hours, so both rules have hours in which all lose. The "
        "largest loss is in the evening hour in which trade has emptied the storage units: from "
        "then on a microgrid without trade could not refill its unit by midnight, and the "
        "remaining savings grow by the cost of that deficit.",
        (HOURS, "USD"),
        [
            step_line("first period of both plans", first, "b"),
            step_line("drop in remaining savings", left, "a"),
        ],
    )


def delivery_plot(buyer: str, costs: Sequence[DeliveryCost]) -> Plot:
    """Plot a buyer's cost against the delivered share of its purchases."""
    xs = [100 * cost.delivered_share for cost in costs]
    contract = [cost.paid_by_contract for cost in costs]
    delivery = [cost.paid_by_delivery for cost in costs]
    return draw_lines(
        "delivery",
        f"Hourly cost of {buyer} by delivered share",
        "Both rules include the compensation of eq. (19): the retail price and the green loss of "
        "each missing kWh. A buyer that pays on contract is nearly indifferent to a shortfall. "
        "It saves the network fee and, near the right edge, is compensated for green energy that "
        "it bought beyond its green demand. A buyer that pays on delivery profits from a "
        "shortfall.",
        ("% of purchases delivered", "USD in the hour"),
        [
            Line("pays on contract", xs, contract, "a", marks=True),
            Line("pays on delivery", xs, delivery, "b", marks=True),
        ],
    )
