"""Pages of markets with an order book: each says and draws by which rule it clears.

Method: one book of two bids and two offers. 1 kWh of the first pair trades, then 1 kWh of the
second; the third would be at a loss.
"""

import dataclasses

import msgspec
import pytest
from tests.support.order_books import TIES
from tests.unit.simulation.reports.conftest import run_result, slot
from tests.unit.simulation.reports.pages import figures_of, parse_report, plain, trace, words

from gridpact.core.model import Book, PlacedOrder, RunResult, Side, TieRule
from gridpact.core.registry import MARKETS, order_books
from gridpact.markets.order_book.report.page import TIE_TEXTS
from gridpact.simulation.reports.facts import facts_of

ORDERS = (
    PlacedOrder("ann", Side.OFFER, 100_000, 1_000, 100_000),
    PlacedOrder("ben", Side.BID, 280_000, 1_000, 280_000),
    PlacedOrder("cem", Side.OFFER, 160_000, 2_000, 160_000),
    PlacedOrder("dia", Side.BID, 200_000, 1_000, 200_000),
)
PRICES = {
    "auction": [0.19, 0.19, 0.18, 0.18],
    # cem's order is filled in part, so its price is the price.
    "uniform": [0.16, 0.16],
    "pay-as-bid": [0.28, 0.28, 0.20, 0.20],
}
"""Hand-computed prices of the plotted trades; the rule is checked for unlisted markets too."""


def run_of(mechanism: str) -> RunResult:
    prices = PRICES.get(mechanism, [0.18])
    first = slot(0, traded_wh=2_000)
    mean = round(1_000_000 * sum(prices) / len(prices))
    state = msgspec.structs.replace(
        first.state, trades=2, turnover_nano=2_000 * mean, reference_price_micro_per_kwh=mean
    )
    run = run_result((dataclasses.replace(first, state=state),), ())
    scenario = dataclasses.replace(run.scenario, mechanism=mechanism)
    return dataclasses.replace(run, scenario=scenario, own=Book(first.slot, ORDERS))


@pytest.mark.parametrize("mechanism", PRICES)
def test_the_book_shows_the_trade_prices(mechanism: str) -> None:
    book = figures_of(parse_report(run_of(mechanism)))["order-book"]
    paid = trace(book, "Price of the trades")
    assert paid["y"] == PRICES[mechanism]
    assert (paid["x"][0], paid["x"][-1]) == (0, 2)
    assert trace(book, "Clearing point")["y"] == paid["y"][-1:]
    (note,) = (
        annotation["text"]
        for annotation in book["layout"]["annotations"]
        if "traded" in annotation["text"]
    )
    assert ("at 0.1600" if mechanism == "uniform" else "mean 0.") in plain(note)


@pytest.mark.parametrize("mechanism", order_books())
def test_page_and_terminal_say_the_rule(mechanism: str) -> None:
    run = run_of(mechanism)
    tie = TIE_TEXTS[TIES.get(mechanism, TieRule.PRO_RATA)]
    served = "a lottery rations the long side" if mechanism == "muda" else f"at equal prices {tie}"
    rule = f"{MARKETS[mechanism].summary}; {served}"
    assert f"Rules{rule}" in words(parse_report(run), "method")
    assert facts_of(run)["Rules"] == rule


def test_only_the_auction_speaks_of_midpoints_and_stages() -> None:
    told = {name: words(parse_report(run_of(name)), "order-book") for name in PRICES}
    assert "All orders trade at one price, 0.16 EUR/kWh" in told["uniform"]
    assert "Each buyer pays its own bid" in told["pay-as-bid"]
    for name, text in told.items():
        for word in ("midpoint", "second stage", "mean price"):
            assert (word in text) == (name == "auction"), f"{name}: {word}"
