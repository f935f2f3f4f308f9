"""`gridpact paper wang24`: its page, and that the manual matches its verdicts."""

from dataclasses import replace

import numpy as np
import pytest
from tests.support.papers import check_page, check_verdicts
from tests.support.searches import search, sized

from gridpact.core.model import TieRule
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match
from gridpact.papers.loop_runs import load_seeds
from gridpact.papers.wang24 import elections
from gridpact.papers.wang24.auction import stages
from gridpact.papers.wang24.auction.year import FEED_IN, RETAIL, load_year, match_at_two_gates
from gridpact.papers.wang24.delegates import study as delegates
from gridpact.papers.wang24.paper import PAPER


def load_short_runs(name, seeds):
    return [replace(scenario, days=sized(2, 24)) for scenario in load_seeds(name, seeds)]


@pytest.fixture(scope="module")
def studies():
    """Run the experiments with fewer samples, which changes numbers but none of the verdicts."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(stages, "DAY_STRIDE", sized(60, 5))
        patch.setattr(delegates, "BANS", (6,))
        patch.setattr(elections, "load_seeds", load_short_runs)
        seeds = {"auction": 2, "delegates": 20, "closed loop": 1}
        return {name: PAPER.experiments[name].run(seeds=seeds[name]) for name in seeds}


@search
def test_the_manual_gives_the_verdicts_of_the_experiments(studies):
    check_verdicts(PAPER, studies)


@search
def test_the_command_and_the_function_give_the_papers_figures(studies, tmp_path):
    check_page(PAPER, studies, tmp_path, numbered=("figure 1", "figure 2", "figure 3"))


@pytest.mark.parametrize("side", ["sellers", "buyers"])
def test_the_gains_fall_without_the_second_stage(studies, side):
    gains = studies["auction"].numbers[side]
    assert (gains[stages.NEW_QUOTES] > 1.05 * gains[stages.ONE_STAGE]).all()


def test_a_seed_repeats_its_gains(studies):
    days, result = load_year(1).take_every(sized(60, 5)), studies["auction"].numbers
    expected = tuple(result[side][stages.NEW_QUOTES][1] for side in ("sellers", "buyers"))
    assert stages.measure_gains(days, stages.NEW_QUOTES, 1) == expected


def test_the_remaining_traders_trade_at_the_midpoint_of_their_new_quotes():
    bids = Orders.of(price_micro_per_kwh=[600_000, 460_000], energy_wh=[1_000, 700])
    offers = Orders.of(price_micro_per_kwh=[660_000, 500_000], energy_wh=[400, 1_000])
    seen = []

    def requote(quotes, mean):
        seen.append((quotes.tolist(), mean))
        return np.where(quotes < mean, 900_000, 530_000)  # The bid is cut to the retail price.

    trades = match_at_two_gates(bids, offers, requote)
    assert seen == [([460_000], 550_000), ([660_000], 550_000)]
    assert np.transpose([trades.stage, trades.bid, trades.offer, trades.energy_wh]).tolist() == [
        [1, 0, 1, 1_000],
        [2, 1, 0, 400],
    ]
    assert trades.price_sum_micro_per_kwh.tolist() == [1_100_000, RETAIL + 530_000]


def test_if_all_quote_the_mean_the_second_gate_makes_the_ledgers_trades():
    rng = np.random.default_rng(1)

    def draw_orders(limit):
        quotes, energy_wh = rng.integers(FEED_IN, RETAIL, 4), rng.integers(1, 5_000, 4)
        return Orders(quotes, energy_wh, np.full(4, limit), np.zeros(4, np.int64), np.arange(4))

    for _ in range(50):
        bids, offers = draw_orders(RETAIL), draw_orders(FEED_IN)
        expected = match(bids, offers, TieRule.PRO_RATA).trades
        assert match_at_two_gates(bids, offers, np.full_like) == expected


def test_the_closed_loop_replaces_malicious_leaders_and_commits_no_wrong_block(studies):
    (run,) = studies["closed loop"].numbers["runs"]
    assert 0 < run.replaced_per_day < run.rounds_per_day
    assert (run.population_percent, run.wrong_blocks) == (20, 0)
