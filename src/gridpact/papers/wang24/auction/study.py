"""Auction study: the gains of [WANG24], 4.1, and the payoff of shading quotes."""

from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.papers.page import Claim, Progress, Study, percent
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.wang24.auction import stages
from gridpact.papers.wang24.auction.year import (
    BUYERS,
    SELLERS,
    SUN_SHARE,
    Quoting,
    clear_days,
    load_year,
)

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

SELLER_GAIN, BUYER_GAIN = 0.167, 0.076
"""Published relative gains of sellers and buyers. Source: [WANG24], 4.1."""
OUR_DAYS = "the amount follows from the day's generation and the quotes, which are ours"
SEED = 1
DAY_STRIDE = 14
"""Quoting strategies are compared on every 14th day only, which is a sufficient sample."""
MARKUPS = tuple(number / 10 for number in range(11))
"""Markups to test, as fractions of the spread between the feed-in and retail prices."""
TRADERS = len(BUYERS) + len(SELLERS)
SHADING_SELLER = len(BUYERS)
"""Trader index of the seller that shades its quote: the first seller."""
LABELS = {"all ask as much": "all use the same markup"}
"""Legend labels that differ from the strategy's key in the JSON file."""
LEAD = (
    "The two-stage auction of Wang et al. (2024), section 4.1, cleared every hour on sample days "
    "of a year. The feed-in price is 0.45 and the retail price 0.67 yuan/kWh. Our copy names the "
    "paper's data sets, but not its day or series, so we use SimBench profiles, and no gain on "
    "this page is evidence for or against the paper."
)


def _shading_plot(shading: dict[str, list[float]]) -> Plot:
    return draw_lines(
        "shading",
        "A seller's gain by markup",
        "A seller with a markup is matched after truthful sellers. If all traders shade equally, "
        "nothing changes up to the midpoint, and beyond it nothing is traded. Among random "
        f"quotes, a small markup pays slightly. Generation is {SUN_SHARE} of the load here, a "
        "ratio that is fitted to the two published gains.",
        ("markup (% of the spread between grid prices)", "gain (%)"),
        [
            Line(
                LABELS.get(name, name),
                [100 * markup for markup in MARKUPS],
                [100 * gain for gain in gains],
                colour,
            )
            for (name, gains), colour in zip(shading.items(), "abc", strict=True)
        ],
    )


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Measure the gains with each rule for the second stage, and then with each markup."""
    steps = stages.STEPS + len(MARKUPS)
    gains = stages.run_study(progress=lambda done, _: progress(done, steps))
    sample = load_year().take_every(DAY_STRIDE)
    shading: dict[str, list[float]] = {}
    for number, markup in enumerate(MARKUPS):
        for name, quoting in (
            ("others are honest", _quotes(markup)),
            ("all ask as much", lambda _, markup=markup: np.full(TRADERS, markup)),
            ("others quote at random", _quotes(markup, np.random.default_rng(SEED))),
        ):
            cleared = clear_days(sample, quoting)
            earned, grid = cleared.earned_nano[0].sum(), cleared.grid_earned_nano[0].sum()
            shading.setdefault(name, []).append(float(earned / grid) - 1)
        progress(stages.STEPS + number + 1, steps)
    numbers: dict[str, Any] = {**gains.numbers, "shading": {"kept": list(MARKUPS), "gain": shading}}
    claims = [
        Claim(name, percent(theirs), percent(numbers[side][stages.NEW_QUOTES].mean()), OUR_DAYS)
        for name, side, theirs in (
            ("sellers' gain over the feed-in tariff", "sellers", SELLER_GAIN),
            ("buyers' saving against the retail tariff", "buyers", BUYER_GAIN),
        )
    ]
    plots = [*gains.parts, _shading_plot(shading)]
    return Study(
        "auction", "Three buyers and four sellers in the auction", LEAD, plots, numbers, claims
    )


def _quotes(markup: float, others: np.random.Generator | None = None) -> Quoting:
    """Return quotes with `markup` for one seller; other traders use zero or random markups."""

    def quoting(_: int) -> FloatArray:
        markups = np.zeros(TRADERS) if others is None else others.random(TRADERS)
        markups[SHADING_SELLER] = markup
        return markups

    return quoting
