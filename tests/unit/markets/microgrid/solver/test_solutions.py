"""Solutions are feasible, certified optimal by their duals, and independent of the solver."""

from dataclasses import fields, replace

import numpy as np
import pytest
from hypothesis import example, given, settings
from tests.support.searches import sized
from tests.unit.markets.microgrid.solver.windows import (
    bid_of,
    changed,
    standin,
    terms_of,
    windows,
)

from gridpact.core.model.microgrids import Column, MicrogridBid, MicrogridTerms, Turbine
from gridpact.markets.microgrid.solver import (
    Programme,
    Solution,
    SolveError,
    programme_of,
    solve_alone,
    solve_together,
)
from gridpact.markets.microgrid.solver import solve as solving
from gridpact.markets.microgrid.solver.model import forbid_trade
from gridpact.markets.microgrid.solver.solution import columns_of, is_good, rows_of, scales
from gridpact.markets.microgrid.solver.solve import GAP_LAST, by_clarabel, by_piqp
from gridpact.markets.microgrid.solver.sparse import Form, Point

Window = tuple[MicrogridTerms, list[MicrogridBid]]


@given(windows())
@settings(max_examples=sized(75, 150))
def test_plans_are_feasible_and_duals_prove_optimality(window: Window) -> None:
    programme = programme_of(*window)
    price, energy = scales(programme)
    for solution, solved in (
        (solve_together(programme), programme),
        (solve_alone(programme), forbid_trade(programme)),
    ):
        assert (solution.plan_kwh >= solved.lower).all()
        assert (solution.plan_kwh <= solved.upper).all()
        assert solution.missing_kwh <= 1e-9 * energy
        assert -GAP_LAST <= solution.gap <= GAP_LAST  # below 0 by rounding
        assert solution.dual_residual <= 1e-3 * price
        assert solution.costs.sum() >= solution.bounds.sum() - 1e-9 * price * energy


@given(windows())
@settings(max_examples=sized(30, 60))
def test_both_solvers_find_one_cost(window: Window) -> None:
    programme = programme_of(*window)
    price, energy = scales(programme)
    near = 1e-6 * price * energy * programme.constants[..., 0].size
    solutions = [solve(programme) for solve in (by_piqp, by_clarabel)]
    for attempt in solutions:
        if is_good(programme, attempt):
            assert attempt.cost == pytest.approx(solve_together(programme).cost, abs=near)
    assert any(is_good(programme, attempt, GAP_LAST) for attempt in solutions)


def rounded_bounds(solved: Programme, found: Solution) -> np.ndarray:
    """Return the (M,) lower bounds from duals rounded to 1e-12 per Wh, or 1e-9 per kWh."""
    duals, balance = np.round(found.duals, 9), np.round(found.balance_duals, 9)
    reduced = solved.cost - columns_of(solved, duals, balance)
    curved = solved.curvature > 0
    ends = np.where(reduced > 0, solved.lower, solved.upper)
    best = np.where(curved, -reduced / np.where(curved, solved.curvature, 1.0), ends)
    best = np.clip(best, solved.lower, solved.upper)
    least = best * (reduced + 0.5 * solved.curvature * best)
    fixed = (duals * solved.constants).sum(axis=2) + solved.shortage
    bounds: np.ndarray = fixed.sum(axis=1) + least.sum(axis=(1, 2))
    return bounds


@given(windows())
@settings(max_examples=sized(50, 100))
@example(standin())
@example((terms_of(1), [bid_of([9], [0], flow_wh=5, content_wh=(0, 20, 0, 20))]))
def test_rounded_duals_still_prove_the_optimum(window: Window) -> None:
    """The joint and solo gaps stay within 1e-6 of the turnover, plus the rounding error.

    A column has at most two duals, so its price moves by at most 1e-9 over all of its energy.
    """
    programme = programme_of(*window)
    price, energy = scales(programme)
    rounding = 1e-9 * np.abs(programme.upper).sum(axis=(1, 2)) + 1e-9 * price * energy
    solution = solve_together(programme)
    unproved = solution.cost - rounded_bounds(programme, solution).sum()
    assert unproved <= 1e-6 * solution.turnovers.sum() + rounding.sum()
    apart = solve_alone(programme)
    solo_gaps = apart.costs.sum(axis=1) - rounded_bounds(forbid_trade(programme), apart)
    assert (solo_gaps <= 1e-6 * apart.turnovers + rounding).all()


def test_the_final_slack_is_bounded_in_whole_wh_as_in_certificates() -> None:
    """Of 20.3 Wh at the end 19.3 are short of the least: at most 20 are missing."""
    storage = changed(
        bid_of([9], [0]).storage,
        content_min_uwh=1_000_000,
        content_max_uwh=30_000_000,
        content_start_uwh=1_000_000,
        content_end_uwh=20_300_000,
    )
    programme = programme_of(terms_of(1), [changed(bid_of([9], [0]), storage=storage)])
    assert programme.upper[0, 0, Column.MISSING] == pytest.approx(0.020)
    plan = solve_alone(programme).plan_kwh
    assert plan[0, 0, Column.MISSING] == pytest.approx(0.0193)


def test_duals_are_prices() -> None:
    """The cost is convex in load, generation and start: a kWh more costs no less than the dual
    says, a kWh less saves no more."""
    programme = programme_of(*standin())
    solution = solve_together(programme)
    for row in range(3):
        change = []
        for energy in (-1.0, 1.0):
            other = replace(programme, constants=programme.constants.copy())
            other.constants[1, 0, row] += energy
            change.append(solve_together(other).cost - solution.cost)
        assert -change[0] - 1e-5 <= solution.duals[1, 0, row] <= change[1] + 1e-5
        assert change[1] + change[0] < 0.02


def test_wrong_duals_prove_less() -> None:
    programme = programme_of(*standin())
    solution = solve_together(programme)
    from gridpact.markets.microgrid.solver.solution import evaluate_solution

    worse = evaluate_solution(
        programme, "none", "", 0, solution.plan_kwh, solution.duals + 0.01, solution.balance_duals
    )
    assert worse.gap > 1e-4
    assert not is_good(programme, worse)


def test_equations_as_they_are_written_out() -> None:
    """Green energy, power and stored energy of each microgrid, and trade."""
    programme = programme_of(*standin())
    chance = np.random.default_rng(1)
    x = chance.normal(size=programme.cost.shape)
    y, balance = chance.normal(size=programme.constants.shape), chance.normal(size=24)
    buy, turbine, charge, discharge, export, curtail, demanded, other = np.moveaxis(x, 2, 0)[:8]
    content, sell, purchase, missing = np.moveaxis(x, 2, 0)[8:]
    green = demanded + other + export + curtail + sell + charge - discharge - purchase
    power = demanded + other + turbine + buy
    kept = programme.kept[:, None]
    stored = np.diff(content, axis=1, prepend=0.0) - kept * charge + discharge - missing
    rows, traded = rows_of(programme, x)
    np.testing.assert_allclose(rows, np.stack([green, power, stored], axis=2), atol=1e-9)
    np.testing.assert_allclose(traded, (sell - purchase).sum(axis=0), atol=1e-9)
    forward = (rows * y).sum() + traded @ balance
    assert forward == pytest.approx((columns_of(programme, y, balance) * x).sum())


def test_a_scaled_window_has_a_scaled_plan_and_cost() -> None:
    terms, bids = standin()
    tripled = changed(
        terms,
        retail_micro_per_kwh=[3 * price for price in terms.retail_micro_per_kwh],
        feed_in_micro_per_kwh=[3 * price for price in terms.feed_in_micro_per_kwh],
        fee_per_side_micro_per_kwh=3 * terms.fee_per_side_micro_per_kwh,
        end_micro_per_kwh=3 * terms.end_micro_per_kwh,
    )
    dear = [
        changed(
            bid,
            shortage_micro_per_kwh=3 * bid.shortage_micro_per_kwh,
            turbine=Turbine(
                3 * bid.turbine.quadratic_pico_per_wh2,
                3 * bid.turbine.linear_micro_per_kwh,
                bid.turbine.energy_max_wh,
            ),
        )
        for bid in bids
    ]
    once, thrice = (
        solve_together(programme_of(*inputs)) for inputs in ((terms, bids), (tripled, dear))
    )
    assert thrice.cost == pytest.approx(3 * once.cost, rel=1e-9)


def test_a_failed_solver_is_followed_by_the_next(monkeypatch: pytest.MonkeyPatch) -> None:
    programme = programme_of(*standin())
    right, apart = solve_together(programme), solve_alone(programme)

    def broken(form: Form) -> Point:
        return Point("BROKEN", 7, np.full(form.cost.size, np.nan), np.zeros(form.constants.size))

    monkeypatch.setattr(solving, "piqp_point", broken)
    together = solve_together(programme)
    assert together.solver == "Clarabel"
    assert together.cost == pytest.approx(right.cost, rel=1e-9)
    mended = solve_alone(programme)
    assert mended.status == "mended"
    assert mended.cost == pytest.approx(apart.cost, rel=1e-9)
    monkeypatch.setattr(solving, "clarabel_point", broken)
    with pytest.raises(SolveError, match=r"PIQP: BROKEN after 7.*Clarabel") as failure:
        solve_together(programme)
    assert [attempt.solver for attempt in failure.value.attempts] == ["PIQP", "Clarabel"]


def test_order_of_microgrids_permutes_plan_and_duals() -> None:
    terms, bids = standin()
    order = [2, 0, 3, 1]
    solution = solve_together(programme_of(terms, bids))
    turned = solve_together(programme_of(terms, [bids[place] for place in order]))
    assert turned.cost == pytest.approx(solution.cost, rel=1e-10)
    np.testing.assert_allclose(turned.duals[:, :, :2], solution.duals[order][:, :, :2], atol=1e-2)


def test_programmes_share_their_fields() -> None:
    programme = programme_of(terms_of(2), [bid_of([5, 5], [1, 9]), bid_of([7, 0], [0, 0])])
    single = programme.only(1)
    assert isinstance(single, Programme)
    assert {field.name: getattr(single, field.name).shape[0] for field in fields(single)} == {
        field.name: 1 for field in fields(single)
    }
    assert isinstance(solve_together(single), Solution)
