"""Plots of the microgrid study, with their titles and captions."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from gridpact.core.model import Agreement
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, WH_PER_KWH
from gridpact.lab.studies.microgrids.bargain import Bargain
from gridpact.lab.studies.microgrids.payments import DeliveryCost, day_surpluses_nano, pairs_of
from gridpact.lab.studies.microgrids.penalties import Comparison
from gridpact.lab.studies.microgrids.rolling_day import UWH_PER_KWH, Day
from gridpact.lab.studies.plots import Bars, Line, Plot, draw_bars, draw_lines
from gridpact.markets.microgrid.io.window import MicrogridWindow

COLOURS = ("a", "b", "c", "d", "e", "grid")
HOURS = "hour of the day"


def step_line(name: str, values: Sequence[float], colour: str, *, dashed: bool = False) -> Line:
    """Return a step curve that holds each value until the end of its slot."""
    xs = range(len(values) + 1)
    return Line(name, xs, [*values, values[-1]], colour, dashed=dashed, steps=True)


def positions_plot(window: MicrogridWindow, day: Day) -> Plot:
    """Plot each microgrid's hourly net sales: the paper's figure 3."""

    def sold_kwh(agreement: Agreement) -> float:
        sold_wh = sum(flow.energy_wh for flow in agreement.sales)
        return (sold_wh - sum(flow.energy_wh for flow in agreement.purchases)) / WH_PER_KWH

    return draw_lines(
        "positions",
        "Sold to the others, hour by hour",
        "Above zero sells, below buys; rolling clearing, perfect forecasts. MG2 and MG3 sell, MG1 "
        "and MG4 buy. The sums of each hour are unique only up to swaps that cost nothing.",
        (HOURS, "kWh in the hour"),
        [
            step_line(name, [sold_kwh(slot.agreements[number]) for slot in day.slots], colour)
            for number, (name, colour) in enumerate(zip(window.ids, COLOURS, strict=False))
        ],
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
        "What the storages hold",
        "Counted at their output, rolling clearing, perfect forecasts. They store green energy "
        "only and end the day as full as it began. They are alike and see the same prices, so "
        "their curves cover each other for most of the day.",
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
        "Prices of pairs, one choice of many",
        "Only what each receives in all is determined; with two sellers and two buyers many prices "
        "pay it. These are the nearest to the middle of the tariffs. Equal gains push them far: "
        f"{outside} of {total} lie below feed-in or above what the buyer loses without the energy. "
        "Gaps: nothing is sold.",
        (HOURS, "USD/kWh"),
        [
            *lines,
            step_line("retail", retail, "grid"),
            step_line("feed-in", feed_in, "grid", dashed=True),
        ],
    )


def cost_plot(window: MicrogridWindow, bargain: Bargain) -> Plot:
    """Draw costs before and after trade: the paper's figure 4."""
    return draw_bars(
        "costs",
        "Cost of the day, before and after trade",
        f"All gain the same, {bargain.gains[0]:,.0f} USD: for the two sellers that turns a cost "
        "into an income.",
        ("", "USD"),
        window.ids,
        [
            Bars("each alone", bargain.alone, "grid"),
            Bars("with trade and transfers", bargain.after, "a"),
        ],
    )


def volume_plot(window: MicrogridWindow, green: Bargain, plain: Bargain) -> Plot:
    """Draw sales with and without the green attribute."""
    return draw_bars(
        "volumes",
        "Sold over the day, with and without the green attribute",
        f"{green.traded_kwh:,.0f} kWh against {plain.traded_kwh:,.0f} kWh. Below zero buys.",
        ("", "kWh"),
        window.ids,
        [
            Bars("green energy is worth more", green.net_sales_kwh, "c"),
            Bars("all energy is alike", plain.net_sales_kwh, "grid"),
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
        "Penalties for what was sold and not delivered",
        "Of all sellers in a day, mean over seeds with standard error; both ways see the same "
        "forecasts, so their difference is surer than the whiskers say. How fast errors grow with "
        "the lead decides what rolling saves, and the paper's text does not give it.",
        ("error of forecasts", "USD a day"),
        [comparison.error for comparison in compared],
        bars,
    )


def surplus_plot(day: Day) -> Plot:
    """Plot the surplus that each of the two payment rules distributes in each slot."""
    first = [
        clearing.first_surplus_nano / NANO_PER_CURRENCY if clearing is not None else 0.0
        for clearing in day.windows
    ]
    left = [nano / NANO_PER_CURRENCY for nano in day_surpluses_nano(day)]
    return draw_lines(
        "surpluses",
        "What is shared in each hour",
        f"Rolling clearing, perfect forecasts. The first rule hands out {sum(first):,.0f} USD "
        f"over the day, the second {sum(left):,.0f} USD, which is the surplus of the day. Storage "
        "moves gains between hours, so both have hours in which all lose. The deepest is the "
        "evening hour in which trade has emptied the storages: from then on who stood alone "
        "could not fill them again by midnight, and what is left to save grows by what that "
        "would cost.",
        (HOURS, "USD"),
        [
            step_line("first period of both plans", first, "b"),
            step_line("what is left of the day, less what is left later", left, "a"),
        ],
    )


def delivery_plot(buyer: str, costs: Sequence[DeliveryCost]) -> Plot:
    """Plot a buyer's cost against the delivered share of its purchases."""
    xs = [100 * cost.delivered_share for cost in costs]
    contract = [cost.paid_by_contract for cost in costs]
    delivery = [cost.paid_by_delivery for cost in costs]
    return draw_lines(
        "delivery",
        f"What an hour costs {buyer}, by how much its sellers deliver",
        "Both get the compensation of eq. (19), retail price and green loss of each kWh that is "
        "missing. Who pays for the contract is nearly indifferent, and saves the network fee and, "
        "near the right edge, is paid for the loss of green energy that it bought and had no green "
        "demand for. Who pays for what comes earns by not being served.",
        ("% of purchases delivered", "USD in the hour"),
        [
            Line("pays for the contract", xs, contract, "a", marks=True),
            Line("pays for what comes", xs, delivery, "b", marks=True),
        ],
    )
