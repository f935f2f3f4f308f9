"""The case study of [AEPS22], sections 3.1 and 3.2, with the paper's own figures and tables."""

from collections.abc import Sequence
from itertools import count

import numpy as np

from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, UWH_PER_KWH, WH_PER_KWH
from gridpact.markets.microgrid.io.days import standin_window
from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.markets.microgrid.simulated.sites import PERFECT, STAND_IN
from gridpact.papers.aeps22.microgrids.bargain import (
    Bargain,
    bargain_of,
    clear_window,
    without_green,
)
from gridpact.papers.aeps22.microgrids.claims import (
    PAPER_PENALTIES,
    bargain_claims,
    compute_rolling_gains,
)
from gridpact.papers.aeps22.microgrids.figures import COLOURS, HOURS, positions_plot, step_line
from gridpact.papers.aeps22.microgrids.penalties import (
    CONSTANT,
    GROWING,
    Comparison,
    compare,
    summarise_days,
)
from gridpact.papers.aeps22.microgrids.rolling_day import Day, alone_day, rolling_day, unified_day
from gridpact.papers.page import MINUS, Progress, Study, Table, percent
from gridpact.papers.plots import Bars, Plot, draw_bars, draw_lines


def run_case_study(seeds: int, progress: Progress = lambda *_: None) -> Study:
    """Clear the stand-in day at once and hourly, with perfect forecasts and with errors."""
    window = standin_window()
    done = count(1)

    def step() -> None:
        progress(next(done), 3 * seeds)

    green, plain = bargain_of(clear_window(window)), bargain_of(clear_window(without_green(window)))
    day = rolling_day(window, PERFECT, 0)
    perfect = summarise_days(day, unified_day(window, PERFECT, 0))
    growing, constant = compare(window, seeds, step, (GROWING, CONSTANT))
    # Errors also cost a microgrid that does not trade, so each seed needs its own baseline.
    gains: dict[str, list[list[float]]] = {"unified": [], "rolling": []}
    for seed, sample in enumerate(growing.played):
        alone = np.array(alone_day(window, STAND_IN, seed).costs_nano) / NANO_PER_CURRENCY
        gains["unified"].append((alone - sample.unified_costs).tolist())
        gains["rolling"].append((alone - sample.rolling_costs).tolist())
        step()
    hourly = compute_rolling_gains(green, perfect)
    parts: list[Table | Plot] = [
        _tabulate_devices(window),
        _draw_profiles(window),
        positions_plot(window, day, rolling_day(without_green(window), PERFECT, 0)),
        _draw_hourly_gains(window, day),
        tabulate_costs(window, day, green, plain),
        _draw_gains(window, green.gains, hourly, gains),
        _tabulate_penalties(window, growing),
    ]
    numbers = {
        "microgrids": list(window.ids),
        "bargain": green,
        "without_green_attribute": plain,
        "perfect_forecasts": perfect,
        "rolling_gains_usd": hourly,
        "gains_with_errors_usd": gains,
        "penalties": {GROWING: growing.numbers, CONSTANT: constant.numbers},
    }
    claims = bargain_claims(window, green, plain)
    return Study("microgrids", "Case study", "", parts, {"numbers": numbers}, claims)


def _draw_gains(
    window: MicrogridWindow,
    bargain: Sequence[float],
    hourly: Sequence[float],
    with_errors: dict[str, list[list[float]]],
) -> Plot:
    unified, rolling = np.array(with_errors["unified"]), np.array(with_errors["rolling"])
    means = np.array([bargain, unified.mean(axis=0), hourly, rolling.mean(axis=0)])
    deviations = np.zeros_like(means)
    deviations[[1, 3]] = unified.std(axis=0, ddof=1), rolling.std(axis=0, ddof=1)
    return draw_bars(
        "gains",
        "Equal gains, and what forecast errors leave of them",
        "One bargain for the whole day gives all the same gain. Forecast errors then cost the "
        "sellers MG2 and MG3, which pay for shortfalls. Hourly clearing, as we read it, is unequal "
        "even without errors, because trade changes the storage levels from which each bargain "
        "starts. Whiskers are standard deviations over seeds.",
        ("", "gain against a day without trade, USD"),
        [
            "whole day,<br>no errors",
            "whole day,<br>with errors",
            "hourly,<br>no errors",
            "hourly,<br>with errors",
        ],
        [
            Bars(name, mean.tolist(), colour, deviation.tolist())
            for name, mean, deviation, colour in zip(
                window.ids, means.T, deviations.T, COLOURS, strict=False
            )
        ],
    )


def _draw_hourly_gains(window: MicrogridWindow, day: Day) -> Plot:
    none = [0] * len(window.ids)
    gains = np.array([clearing.first_gains_nano if clearing else none for clearing in day.windows])
    return draw_bars(
        "hourly-gains",
        "Fall in each microgrid's cost, hour by hour",
        "The four bars of an hour are equal, because each clearing shares that hour's saving "
        "equally. It is measured against not trading from the storage levels that earlier trades "
        "have left, so the bars do not add up to the gains of table 2, whose baseline is a whole "
        "day without trade. A saving can be negative when storage moves it to other hours. "
        "Forecasts are perfect.",
        (HOURS, "USD saved in the hour"),
        [str(hour) for hour in range(len(gains))],
        [
            Bars(name, (nano / NANO_PER_CURRENCY).tolist(), colour)
            for name, nano, colour in zip(window.ids, gains.T, COLOURS, strict=False)
        ],
    )


def _draw_profiles(window: MicrogridWindow) -> Plot:
    lines = [
        step_line(
            f"{name} {label}", [wh / WH_PER_KWH for wh in energies], colour, dashed=label == "load"
        )
        for name, bid, colour in zip(window.ids, window.bids, COLOURS, strict=False)
        for label, energies in (("green", bid.renewable_wh), ("load", bid.load_wh))
    ]
    caption = "MG2 and MG3 generate more than they use over the day, and MG1 and MG4 less."
    return draw_lines("profiles", "Loads and green generation", caption, (HOURS, "kW"), lines)


def _tabulate_devices(window: MicrogridWindow) -> Table:
    rows = [
        (
            name,
            _format(bid.turbine.energy_max_wh / WH_PER_KWH),
            _format(bid.storage.energy_max_wh / WH_PER_KWH),
            _format((bid.storage.content_max_uwh - bid.storage.content_min_uwh) / UWH_PER_KWH),
            _format(sum(bid.green_demand_wh) / WH_PER_KWH),
            f"{bid.shortage_micro_per_kwh / MICRO_PER_CURRENCY:g}",
        )
        for name, bid in zip(window.ids, window.bids, strict=True)
    ]
    head = (
        "microgrid",
        "turbine, kW",
        "storage, kW",
        "usable storage, kWh",
        "green demand, kWh",
        "loss without green energy, USD/kWh",
    )
    caption = "The last column is the premium on green energy, which the runs marked (N) set to 0."
    return Table("Devices of the microgrids", head, rows, caption)


def tabulate_costs(window: MicrogridWindow, day: Day, green: Bargain, plain: Bargain) -> Table:
    """Tabulate each microgrid's cost with and without trade: the paper's table 2."""
    fee_per_wh = window.terms.fee_per_side_micro_per_kwh / MICRO_PER_CURRENCY / WH_PER_KWH
    rows = []
    for number, name in enumerate(window.ids):
        agreements = [slot.agreements[number] for slot in day.slots]
        traded_wh = sum(
            flow.energy_wh for own in agreements for flow in (*own.sales, *own.purchases)
        )
        hourly = day.costs_nano[number] / NANO_PER_CURRENCY
        amounts = (
            green.alone[number],
            green.after[number],
            hourly,
            fee_per_wh * traded_wh,
            plain.alone[number],
            plain.after[number],
        )
        rows.append((name, *map(_format, amounts)))
    return Table(
        "Cost of the day in USD",
        (
            "microgrid",
            "without trade",
            "one bargain",
            "hourly clearing",
            "network fee, hourly",
            "without trade (N)",
            "one bargain (N)",
        ),
        rows,
        "Forecasts are perfect, and a negative cost is an income. The columns marked (N) ignore "
        "the green attribute, and so omit the loss for missing green energy. Compare gains "
        f"instead of costs: one bargain saves each microgrid {green.gains[0]:,.0f} USD with the "
        f"attribute, and {plain.gains[0]:,.0f} without. For the last column, the paper gives "
        f"2,618, {MINUS}2,664, {MINUS}2,087 and 3,173 USD.",
    )


def _tabulate_penalties(window: MicrogridWindow, compared: Comparison) -> Table:
    rows = []
    for name, (_, saving) in PAPER_PENALTIES.items():
        number = window.ids.index(name)
        means = (compared.mean_unified(number), compared.mean_rolling(number))
        rows.append(
            (name, *map("{:.1f}".format, means), percent(compared.cut(number)), percent(saving))
        )
    return Table(
        "Penalties for undelivered energy",
        ("seller", "one bargain, USD", "hourly clearing, USD", "saved", "saved in the paper"),
        rows,
        "Hourly clearing uses fresher forecasts, so the sellers fall short less. These are means "
        "over the seeds. The saving follows from the growth of our errors with the lead time, "
        "which is fitted.",
    )


def _format(amount: float) -> str:
    return f"{amount:,.0f}".replace("-", MINUS)
