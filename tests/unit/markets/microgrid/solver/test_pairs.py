"""Pairwise trade costs the same as pooled trade unless a pair's fee or limit binds."""

from dataclasses import replace
from itertools import permutations

import numpy as np
import pytest
from hypothesis import given, settings
from tests.unit.markets.microgrid.solver.windows import standin, windows

from gridpact.core.errors import InputError
from gridpact.core.model.microgrids import Column, GreenStep
from gridpact.markets.microgrid.demand_steps import with_steps
from gridpact.markets.microgrid.solver import (
    Pairs,
    programme_of,
    solve_alone,
    solve_pairs,
    solve_together,
)
from gridpact.markets.microgrid.solver.solution import scales


def make_all_pairs(microgrids, periods, fee, limit_kwh):
    seller, buyer = np.array(list(permutations(range(microgrids), 2)), np.int64).reshape(-1, 2).T
    count = len(seller)
    return Pairs(seller, buyer, np.full(count, fee), np.full((count, periods), limit_kwh))


@given(windows(fee_min=1_000))
@settings(max_examples=30)
def test_a_uniform_fee_gives_the_cost_of_pooled_trade(window):
    terms, bids = window
    programme = programme_of(terms, bids)
    price, energy = scales(programme)
    fee = terms.fee_per_side_micro_per_kwh / 1e6
    solution = solve_pairs(programme, make_all_pairs(len(bids), programme.periods, fee, 4 * energy))
    pooled_cost = solve_together(programme).cost
    assert solution.costs.sum() == pytest.approx(pooled_cost, abs=1e-6 * price * energy)


def test_green_demand_in_steps_gives_the_cost_of_pooled_trade():
    terms, bids = standin()
    step = GreenStep([energy // 2 for energy in bids[0].green_demand_wh], 1_000)
    programme = programme_of(terms, [with_steps(bids[0], [step]), *bids[1:]])
    solution = solve_pairs(programme, make_all_pairs(4, 24, 0.005, 20_000.0))
    assert solution.plan_kwh.shape == (4, 24, len(Column) + 1)
    assert solution.costs.sum() == pytest.approx(solve_together(programme).cost, rel=1e-7)


def test_limits_hold_and_raise_the_cost():
    programme = programme_of(*standin())
    solution = solve_pairs(programme, make_all_pairs(4, 24, 0.005, 500.0))
    assert solution.flows_kwh.max() <= 500.0
    assert solution.costs.sum() > solve_together(programme).cost + 100


def test_without_pairs_nobody_trades():
    programme = programme_of(*standin())
    solution = solve_pairs(programme, make_all_pairs(0, 24, 0.005, 0.0))
    assert solution.costs.sum() == pytest.approx(solve_alone(programme).cost, rel=1e-8)


def test_an_expensive_pair_trades_less_and_flows_add_up_to_the_plan():
    programme = programme_of(*standin())
    pairs = make_all_pairs(4, 24, 0.005, 20_000.0)
    before = solve_pairs(programme, pairs)
    expensive = (pairs.seller == 1) & (pairs.buyer == 0)
    pairs.fee_per_side[expensive] = 0.02
    after = solve_pairs(programme, pairs)
    assert after.flows_kwh[expensive].sum() < before.flows_kwh[expensive].sum()
    for side, column in ((pairs.seller, Column.SELL), (pairs.buyer, Column.PURCHASE)):
        totals = np.zeros((4, 24))
        np.add.at(totals, side, after.flows_kwh)
        np.testing.assert_allclose(totals, after.plan_kwh[..., column], atol=1e-5)


def test_all_problems_of_the_pairs_are_reported():
    pairs = make_all_pairs(4, 24, 0.005, 10.0)
    pairs.buyer[2], pairs.fee_per_side[1], pairs.most_kwh[0, 0] = 9, -1.0, np.nan
    with pytest.raises(InputError) as caught:
        solve_pairs(programme_of(*standin()), replace(pairs, buyer=pairs.buyer[:-1]))
    places = [problem.where for problem in caught.value.problems]
    assert places == ["pairs[2]", "pairs.buyer", "pairs.fee_per_side", "pairs.most_kwh"]
