"""Auction study: the gains of [WANG24], 4.1, over a year, and the payoff of shading quotes."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.papers.page import Claim, Progress, Study, percent
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.wang24.auction.year import (
    BUYERS,
    FEED_IN,
    RETAIL,
    SELLERS,
    AuctionResults,
    Quoting,
    clear_days,
    load_year,
)

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray

SELLER_GAIN, BUYER_GAIN = 0.167, 0.076
"""Published relative gains of sellers and buyers. Source: [WANG24], 4.1."""
FITTED = "not compared, because our ratio of generation to load is fitted to the published gains"
PERCENTILES = (5, 95)
"""Percentiles that enclose 90 % of the days."""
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
    "Claims of Wang et al. (2024), section 4.1, simulated on each day of a year. The feed-in "
    "price is 0.45 and the retail price 0.67 yuan/kWh, and the two-stage auction clears every "
    "hour. Our copy names the paper's data sets, but not its day or series, so we use SimBench "
    "profiles. Their ratio of generation to load is fitted to the two published gains, so no gain "
    "on this page is evidence for or against the paper. If all traders quote the grid's "
    "prices, the second stage never trades."
)


def study_of(
    honest: AuctionResults, random: AuctionResults, shading: dict[str, list[float]]
) -> Study:
    """Build the report from the simulation results.

    Args:
        honest: results of the year in which all traders quote the grid's prices.
        random: results of the year in which all traders quote at random between these prices.
        shading: the shading seller's gain over the grid, by the other traders' strategy and then by
            entry of `MARKUPS`.
    """
    more, less = honest.gains
    sellers, buyers = map(percent, random.gains)
    claims = [
        _gain("sellers' gain over the feed-in tariff", SELLER_GAIN, more, honest.seller_gain),
        _gain("buyers' saving against the retail tariff", BUYER_GAIN, less, honest.buyer_gain),
        Claim(
            "days on which both gains occur",
            "one day, which is not named",
            "not counted",
            FITTED,
        ),
        Claim(
            "ratio of generation to load on that day",
            "not in our copy",
            f"{implied_ratio():.2f}, fitted",
            "the two gains imply it if they refer to totals, and all trades are at the midpoint "
            "of the grid's prices",
        ),
        Claim(
            "gains if all traders quote at random",
            "not given",
            f"sellers {sellers}, buyers {buyers}, with the fitted ratio",
            "the second stage trades the energy that the quotes left unmatched",
        ),
    ]
    numbers = {
        "gains": {"sellers": more, "buyers": less},
        "seller_gain": honest.seller_gain,
        "buyer_gain": honest.buyer_gain,
        "shading": {"kept": list(MARKUPS), "gain": shading},
    }
    plots = [_days_plot(honest), _shading_plot(shading)]
    return Study(
        "auction", "Three buyers and four sellers in the auction", LEAD, plots, numbers, claims
    )


def _days_plot(honest: AuctionResults) -> Plot:
    lines = []
    for name, gains, colour in (
        ("sellers", honest.seller_gain, "a"),
        ("buyers", honest.buyer_gain, "b"),
    ):
        ordered = 100 * np.sort(gains[np.isfinite(gains)])
        lines.append(Line(name, range(1, len(ordered) + 1), ordered.tolist(), colour))
    return draw_lines(
        "days",
        "Daily gains, sorted",
        "Sellers gain most on cloudy days, when all their energy finds a buyer; buyers gain most "
        "on sunny days. The upper bounds of the gains are 24.4 and 16.4 %. The ratio of "
        "generation to load is fitted.",
        ("days", "gain over the grid (%)"),
        lines,
    )


def _shading_plot(shading: dict[str, list[float]]) -> Plot:
    return draw_lines(
        "shading",
        "A seller's gain by markup",
        "A seller with a markup is matched after truthful sellers. If all traders shade equally, "
        "nothing changes up to the midpoint, and beyond it nothing is traded. Among random "
        "quotes, a small markup pays slightly.",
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


def implied_ratio() -> float:
    """Return the generation-to-load ratio that the two published gains imply.

    At price p sellers gain (p - feed-in) Q / (feed-in S) and buyers (retail - p) Q / (retail B),
    where Q is the traded energy, S the generation and B the load. Truthful quotes clear at the
    midpoint of the two grid prices.
    """
    half_spread = (RETAIL - FEED_IN) / 2
    return (BUYER_GAIN * RETAIL / half_spread) / (SELLER_GAIN * FEED_IN / half_spread)


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Clear a year with truthful and with random quotes, then sample days with each markup."""
    days, steps = load_year(), 2 + len(MARKUPS)
    honest = clear_days(days)
    progress(1, steps)
    rng = np.random.default_rng(SEED)
    random = clear_days(days, lambda _: rng.random(TRADERS))
    progress(2, steps)
    sample = days.take_every(DAY_STRIDE)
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
        progress(3 + number, steps)
    return study_of(honest, random, shading)


def _quotes(markup: float, others: np.random.Generator | None = None) -> Quoting:
    """Return quotes with `markup` for one seller; other traders use zero or random markups."""

    def quoting(_: int) -> FloatArray:
        markups = np.zeros(TRADERS) if others is None else others.random(TRADERS)
        markups[SHADING_SELLER] = markup
        return markups

    return quoting


def _gain(name: str, theirs: float, ours: float, by_day: FloatArray) -> Claim:
    low, high = np.nanpercentile(by_day, PERCENTILES)
    return Claim(
        name,
        percent(theirs),
        f"{percent(ours)} over a year; between {percent(low)} and {percent(high)} on 90 % of the "
        "days, with the fitted ratio",
        FITTED,
    )
