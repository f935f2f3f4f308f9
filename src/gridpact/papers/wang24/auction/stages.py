"""Gains of the auction if the remaining traders quote anew. Source: [WANG24], 3.2.2 and 4.1."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.papers.page import Progress, Study
from gridpact.papers.plots import Bars, Line, Plot, draw_bars, draw_lines
from gridpact.papers.wang24.auction.year import (
    BUYERS,
    SELLERS,
    Days,
    Requoting,
    clear_days,
    load_year,
)

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray, IntArray

SEEDS = 3
DAY_STRIDE = 5
"""Every fifth day is cleared, which covers all seasons and weekdays."""
SUN_SHARES = (0.25, 0.5, 1.0, 2.0)
"""Ratios of the year's generation to its load. The main results use 1, which is not fitted."""
ONE_STAGE, NEW_QUOTES, MEAN_PRICE = "first stage only", "new quotes", "all quote the mean"
RULES = (ONE_STAGE, NEW_QUOTES, MEAN_PRICE)
STEPS = len(RULES) + len(SUN_SHARES)


def scatter_around_mean(rng: np.random.Generator) -> Requoting:
    """Return new quotes that miss the mean price by at most as much as the first ones did.

    Ours: the paper does not say how a trader uses that price.
    """

    def requote(quotes: IntArray, mean: int) -> IntArray:
        offsets = (quotes - mean) * rng.uniform(-1, 1, len(quotes))
        return mean + np.rint(offsets).astype(np.int64)

    return requote


def measure_gains(days: Days, rule: str, seed: int) -> tuple[float, float]:
    """Return the sellers' and the buyers' gain. A seed gives all rules the same first quotes."""
    rng = np.random.default_rng(seed)
    rules: dict[str, Requoting] = {
        ONE_STAGE: lambda quotes, _: quotes,  # Quotes that did not meet before cannot meet now.
        NEW_QUOTES: scatter_around_mean(np.random.default_rng([seed, 1])),
        MEAN_PRICE: np.full_like,
    }
    return clear_days(days, lambda _: rng.random(len(BUYERS) + len(SELLERS)), rules[rule]).gains


def run_study(seeds: int = SEEDS, progress: Progress = lambda *_: None) -> Study:
    """Clear sample days with each rule for the second stage, and then with more or less PV."""
    days = load_year(1).take_every(DAY_STRIDE)
    gains: dict[str, FloatArray] = {}
    for rule in RULES:
        gains[rule] = np.array([measure_gains(days, rule, seed) for seed in range(seeds)])
        progress(len(gains), STEPS)
    by_share = []
    for share in SUN_SHARES:
        by_share.append(measure_gains(load_year(share).take_every(DAY_STRIDE), NEW_QUOTES, 0))
        progress(len(gains) + len(by_share), STEPS)
    numbers = {
        "sellers": {rule: values[:, 0] for rule, values in gains.items()},
        "buyers": {rule: values[:, 1] for rule, values in gains.items()},
        "by_sun_share": dict(zip(SUN_SHARES, by_share, strict=True)),
    }
    plots = _draw_plots(gains, np.array(by_share))
    return Study("auction-stages", "The auction's second stage", "", plots, numbers)


def _draw_plots(gains: dict[str, FloatArray], by_share: FloatArray) -> list[Plot]:
    bars, lines = [], []
    for column, (side, colour) in enumerate((("sellers", "b"), ("buyers", "a"))):
        means = [100 * float(values[:, column].mean()) for values in gains.values()]
        bars.append(Bars(side, means, colour))
        percentages = (100 * by_share[:, column]).tolist()
        lines.append(Line(side, SUN_SHARES, percentages, colour, marks=True))
    return [
        draw_bars(
            "stages",
            "Gains with and without the second stage",
            "Random first quotes leave energy unmatched. The remaining traders then learn the "
            "mean price and quote anew around it, which raises the gains of both sides. They gain "
            "more if all quote exactly that price, which is what gridpact's ledger does for every "
            "trader whose private limit allows it.",
            ("", "gain over the grid (%)"),
            list(gains),
            bars,
        ),
        draw_lines(
            "generation",
            "Gains by the amount of generation",
            "Sellers gain most when their energy is scarce, and buyers when it is plentiful. Our "
            "copy does not name the paper's day, but that explains only part of the gap, because "
            "no amount of generation gives both its 16.7 and its 7.6 % here. These are the gains "
            "with new quotes, for the first seed.",
            ("generation as a multiple of the load", "gain over the grid (%)"),
            lines,
        ),
    ]
