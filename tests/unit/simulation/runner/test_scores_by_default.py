"""Whom credit puts first after several days, by the rules that scenarios have."""

from __future__ import annotations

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
"""Of `sol`, every day."""
WIND_WH = (0, CONTRACTED_WH)
"""Of `wind`, by turns."""


def credit_after(days: int, scores: Scoring) -> dict[str, int]:
    """Points of both sellers: one keeps 99 % every day, the other all of every second day."""
    bench = DealBench("sol", "wind", "bea", "cem", scores=scores)
    for number in range(days):
        start_s = SLOT + number * LENGTH_S
        if number:
            prices = msgspec.structs.replace(PAPER, billing_day=f"2024-01-{number:02d}")
            bench.open(first_s=start_s, prices=prices)
        for seller, buyer in PAIRS:
            terms = terms_of(seller, buyer, CONTRACTED_WH)
            bench.accept(deal(bench, seller, terms, first_s=start_s))
        taken = {"bea": -CONTRACTED_WH, "cem": -CONTRACTED_WH}
        given = {"sol": SUN_WH, "wind": WIND_WH[number % 2]}
        bench.settle(taken | given, first_s=start_s)
    parts = {name: bench.score(name) for name in ("sol", "wind")}
    return {name: one.credit_micro // 10**6 if one else 0 for name, one in parts.items()}


def scores_of(scenario: Scenario) -> Scoring:
    scores = market_of(scenario).scores
    assert scores is not None
    return scores


@pytest.mark.parametrize("days", [2, 6])
def test_who_keeps_nearly_all_ends_above_who_keeps_half(tmp_path: Path, days: int) -> None:
    scores = scores_of(scenario_in(tmp_path, mechanism="bilateral"))
    credit = credit_after(days, scores)
    assert credit["sol"] > credit["wind"]


def test_without_a_tolerance_it_ends_below_as_in_the_paper(tmp_path: Path) -> None:
    scenario = scenario_in(tmp_path, mechanism="bilateral", tolerance_permille=0)
    assert credit_after(6, scores_of(scenario)) == {"sol": 0, "wind": 50}


@pytest.mark.parametrize(
    ("keys", "told"),
    [
        ("", "has no meaning here: members have no scores without scores = true; remove it"),
        ("scores = true\n", "1001 is not allowed; allowed: a whole number from 0 to 1000"),
    ],
)
def test_a_tolerance_is_refused_without_scores_or_above_all(
    tmp_path: Path, keys: str, told: str
) -> None:
    text = f"{SCENARIO}\n[market]\n{keys}tolerance_permille = 1001\n"
    with pytest.raises(InputError, match=f"market.tolerance_permille: {told}"):
        load_scenario(write_scenario(tmp_path, text))


def test_members_of_other_markets_have_the_same_tolerance(tmp_path: Path) -> None:
    assert scores_of(scenario_in(tmp_path, scores=True)).tolerance_permille == 100
    assert market_of(scenario_in(tmp_path)).scores is None
