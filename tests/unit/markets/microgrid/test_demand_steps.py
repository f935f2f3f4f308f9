"""Stepped green demand: service order, buyers' gains, and equivalence of a single step."""

import numpy as np
import pytest
from tests.unit.markets.microgrid.solver.windows import changed, standin

from gridpact.core.model.microgrids import Column, GreenStep, MicrogridBid, MicrogridTerms
from gridpact.lab.microgrid_windows import random_bids
from gridpact.markets.microgrid.demand_steps import (
    fit_steps,
    loss_nano,
    lower_steps,
    with_steps,
    without_steps,
)
from gridpact.markets.microgrid.exact import GAP_PPB_DEFAULT, ClearingVerdict, verify
from gridpact.markets.microgrid.exact.reference import accepted_plain
from gridpact.markets.microgrid.solver import (
    clear_microgrids,
    programme_of,
    roll,
    solve_alone,
    solve_together,
)
from gridpact.markets.microgrid.solver.proposal import propose
from gridpact.markets.microgrid.solver.sparse import form_of

HIGH, LOW = 100_000, 20_000
"""Shortage cost of each half of a green demand, in micro per kWh."""


def split_demand(bid: MicrogridBid, *losses: int) -> MicrogridBid:
    """The bid with half of its green demand in lower steps of equal size."""
    parts = [wh // (2 * len(losses)) for wh in bid.green_demand_wh]
    steps = [GreenStep(parts, loss) for loss in losses]
    return with_steps(changed(bid, shortage_micro_per_kwh=HIGH), steps)


def in_halves() -> tuple[MicrogridTerms, list[MicrogridBid]]:
    """The stand-in day, where one half of each demand is worth 0.10 and the other 0.02."""
    terms, bids = standin()
    return terms, [split_demand(bid, LOW) for bid in bids]


def test_cvxpy_finds_the_same_cost() -> None:
    """There all green demand has one column, and its loss is a sum of kinked lines."""
    cvxpy = pytest.importorskip("cvxpy")
    terms, bids = in_halves()
    plain = programme_of(terms, [without_steps(bid) for bid in bids])
    form = form_of(plain)
    x = cvxpy.Variable(len(form.cost))
    prices = form.cost.reshape(plain.cost.shape).copy()
    prices[..., Column.GREEN_DEMANDED] = 0.0
    places = np.arange(x.size).reshape(plain.cost.shape)[..., Column.GREEN_DEMANDED].ravel()
    demand, lower = (
        np.array(rows).ravel() / 1000 / form.energy_kwh
        for rows in (
            [bid.green_demand_wh for bid in bids],
            [[wh // 2 for wh in bid.green_demand_wh] for bid in bids],
        )
    )
    short = demand - x[places]
    low, high = LOW / 1e6 / form.price, HIGH / 1e6 / form.price
    loss = low * cvxpy.sum(short) + (high - low) * cvxpy.sum(cvxpy.pos(short - lower))
    fuel = 0.5 * cvxpy.sum_squares(cvxpy.multiply(np.sqrt(form.curvature), x))
    limits = [form.matrix @ x == form.constants, x >= form.lower, x <= form.upper]
    problem = cvxpy.Problem(cvxpy.Minimize(fuel + prices.ravel() @ x + loss), limits)
    problem.solve(solver="CLARABEL")
    whole = problem.value * form.price * form.energy_kwh
    assert solve_together(programme_of(terms, bids)).cost == pytest.approx(whole, rel=1e-7)


def test_a_lower_step_is_served_when_all_above_it_are() -> None:
    terms, bids = standin()
    programme = programme_of(terms, [split_demand(bid, 40_000, LOW, 5_000) for bid in bids])
    for result in (solve_together(programme), solve_alone(programme)):
        served = result.plan_kwh[..., programme.serving]
        room = programme.upper[..., programme.serving] - served
        for place in range(1, len(programme.serving)):
            waits = served[..., place] > 1e-6
            assert waits.any()
            assert room[..., :place].max(axis=2)[waits].max() <= 1e-6


def test_steps_cost_less_than_a_single_mean_shortage_cost() -> None:
    """All together pay 26,120 instead of the 27,338 that the mean loss for all demand comes to."""
    terms, bids = in_halves()
    stepped = clear_microgrids(terms, bids)
    assert stepped.together.cost == pytest.approx(26_120.0, abs=0.1)
    assert stepped.gains == pytest.approx([2_276.6] * 4, abs=0.1)
    mean = (HIGH + LOW) // 2
    one_loss = [changed(without_steps(bid), shortage_micro_per_kwh=mean) for bid in bids]
    cleared = clear_microgrids(terms, one_loss).together
    true_cost = cleared.cost
    for number, (bid, stated) in enumerate(zip(bids, one_loss, strict=True)):
        served = cleared.plan_kwh[number, :, Column.GREEN_DEMANDED] * 1000
        for period, wh in enumerate(np.rint(bid.green_demand_wh - served).astype(int).tolist()):
            true_cost += (loss_nano(bid, period, wh) - loss_nano(stated, period, wh)) / 1e9
    assert true_cost == pytest.approx(27_337.5, abs=0.1)


@pytest.mark.parametrize("seed", range(4))
def test_nobody_with_steps_does_worse_than_alone(seed: int) -> None:
    """This holds to the nano, in a certificate that both verifiers accept."""
    terms, bids = random_bids(4, 12, seed)
    bids = [
        with_steps(bid, [GreenStep([wh // 3 for wh in bid.green_demand_wh], part)])
        for bid, part in zip(bids, (0, 1_000, 10_000, 15_000), strict=True)
    ]
    result = propose(terms, bids, [1] * 4).certificate
    assert verify(terms, bids, [1] * 4, result, GAP_PPB_DEFAULT) is ClearingVerdict.ACCEPTED
    assert accepted_plain(terms, bids, [1] * 4, result, GAP_PPB_DEFAULT)
    rows = zip(result.cost_nano, result.transfer_nano, result.alone_cost_nano, strict=True)
    assert all(cost - received < alone for cost, received, alone in rows)
    plain = [without_steps(bid) for bid in bids]
    assert verify(terms, plain, [1] * 4, result, GAP_PPB_DEFAULT) is not ClearingVerdict.ACCEPTED


def test_two_steps_of_nearly_one_loss_are_nearly_one_step() -> None:
    terms, bids = standin()
    same = [
        with_steps(
            bid,
            [GreenStep([wh // 2 for wh in bid.green_demand_wh], bid.shortage_micro_per_kwh - 1)],
        )
        for bid in bids
    ]
    costs = [clear_microgrids(terms, variant).net_costs for variant in (bids, same)]
    assert costs[1] == pytest.approx(costs[0], abs=0.2)


def test_a_rolling_day_keeps_its_steps() -> None:
    """With perfect forecasts it costs the same as one clearing."""
    terms, bids = in_halves()
    short = [
        changed(
            bid,
            load_wh=bid.load_wh[10:14],
            green_demand_wh=bid.green_demand_wh[10:14],
            renewable_wh=bid.renewable_wh[10:14],
            lower_steps=[GreenStep(lower_steps(bid)[0].energy_wh[10:14], LOW)],
        )
        for bid in bids
    ]
    terms = changed(terms.since(10), retail_micro_per_kwh=terms.retail_micro_per_kwh[10:14])
    terms = changed(terms, feed_in_micro_per_kwh=terms.feed_in_micro_per_kwh[:4])
    whole = clear_microgrids(terms, short).together.cost
    assert roll(terms, short).costs.sum() == pytest.approx(whole, rel=1e-6)


def test_reductions_apply_to_the_lowest_step_first() -> None:
    steps = [GreenStep([30, 30, 30], 2), GreenStep([20, 20, 20], 1)]
    result = fit_steps(steps, [100, 100, 49], [90, 40, 49])
    assert [step.energy_wh for step in result] == [[30, 0, 30], [10, 0, 19]]
    assert fit_steps([], [1], [0]) == []
