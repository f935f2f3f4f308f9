"""Credit ranking of sellers after several days, under the default scoring rules of scenarios."""

from pathlib import Path

import msgspec
import pytest
from tests.support.bilateral_harness import PAPER, DealBench, deal, terms_of
from tests.support.ledger_harness import LENGTH_S, SLOT
from tests.unit.apps.cli.small_run import SCENARIO, write_scenario
from tests.unit.simulation.runner.small_day import scenario_in

from gridpact.core.errors import InputError
from gridpact.core.model import Scenario
from gridpact.ledger.rules.genesis import Scoring
from gridpact.simulation.runner.genesis import market_of
from gridpact.simulation.scenario import load_scenario

CONTRACTED_WH = 10_000
PAIRS = (("sol", "bea"), ("wind", "cem"))
SUN_WH = 9_900
"""Daily delivery of `sol`."""
WIND_WH = (0, CONTRACTED_WH)
"""Delivery of `wind` on alternating days."""


def credit_after(days: int, scores: Scoring) -> dict[str, int]:
    """Return both sellers' credit: one delivers 99 % daily, the other 100 % every second day."""
    bench = DealBench("sol", "wind", "bea", "cem", scores=scores)
    for number in range(days):
        start_s = SLOT + number * LENGTH_S
        if number:
            prices = msgspec.structs.replace(PAPER, billing_day=f"2024-01-{number:02d}")
            bench.open(first_s=start_s, prices=prices)
        for seller, buyer in PAIRS:
            terms = terms_of(seller, buyer, CONTRACTED_WH)
            bench.accept(deal(bench, seller, terms, first_s=start_s))
        consumed = {"bea": -CONTRACTED_WH, "cem": -CONTRACTED_WH}
        generated = {"sol": SUN_WH, "wind": WIND_WH[number % 2]}
        bench.settle(consumed | generated, first_s=start_s)
    parts = {name: bench.score(name) for name in ("sol", "wind")}
    return {name: score.credit_micro // 10**6 if score else 0 for name, score in parts.items()}


def scores_of(scenario: Scenario) -> Scoring:
    scores = market_of(scenario).scores
    assert scores is not None
    return scores


@pytest.mark.parametrize("days", [2, 6])
def test_seller_delivering_99_percent_ranks_above_one_delivering_half(
    tmp_path: Path, days: int
) -> None:
    scores = scores_of(scenario_in(tmp_path, mechanism="bilateral"))
    credit = credit_after(days, scores)
    assert credit["sol"] > credit["wind"]


def test_ranking_is_reversed_without_a_tolerance_as_in_the_paper(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path, mechanism="bilateral", tolerance_permille=0)
    assert credit_after(6, scores_of(scenario)) == {"sol": 0, "wind": 50}


@pytest.mark.parametrize(
    ("keys", "told"),
    [
        ("", "has no meaning here: members are scored only with scores = true; remove it"),
        ("scores = true\n", "1001 is not allowed; allowed: a whole number from 0 to 1000"),
    ],
)
def test_tolerance_is_rejected_without_scores_or_above_1000_permille(
    tmp_path: Path, keys: str, told: str
) -> None:
    text = f"{SCENARIO}\n[market]\n{keys}tolerance_permille = 1001\n"
    with pytest.raises(InputError, match=f"market.tolerance_permille: {told}"):
        load_scenario(write_scenario(tmp_path, text))


def test_members_of_other_markets_have_the_same_tolerance(tmp_path: Path) -> None:
    assert scores_of(scenario_in(tmp_path, scores=True)).tolerance_permille == 100
    assert market_of(scenario_in(tmp_path)).scores is None
