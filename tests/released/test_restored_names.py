"""Calls to `gridpact.sim` and `gridpact.market` give the results of release 6c60bda.

The expected values come from running the same calls on that release.
"""

from __future__ import annotations

from dataclasses import fields, replace
from itertools import permutations
from pathlib import Path

import numpy as np
import pytest
from tests.support.microgrid_cases import one_hour, two_hours

import gridpact
from gridpact import sim
from gridpact.consensus.raft import Profile, Timing
from gridpact.consensus.raft.timeouts import RandomTimeout
from gridpact.core.model import TieRule
from gridpact.market import integer, solvers
from gridpact.market.integer import microgrids

NET_COSTS = [14567.977, -2001.038, -1770.853, 17034.606]


@pytest.fixture(scope="module")
def window():
    return gridpact.load_microgrids(Path(gridpact.__file__).parent / "data/microgrids/aeps22.json")


@pytest.mark.parametrize("clear", [integer.clear_auction, integer.clear_auction_plain])
def test_the_auction_clears_both_stages(clear):
    bids = integer.Orders.of(
        price_micro_per_kwh=[600_000, 400_000],
        energy_wh=[1_000, 700],
        limit_micro_per_kwh=[600_000, 560_000],
    )
    offers = integer.Orders.of(price_micro_per_kwh=[500_000], energy_wh=[1_500])
    trades = integer.Trades(*np.array([[1, 2], [0, 0], [0, 1], [1_000, 500], [1_100_000] * 2]))
    expected = integer.AuctionResult(trades, 550_000, np.array([0]), np.array([0, 200]))
    result = clear(bids, offers, TieRule.PRO_RATA)
    assert result == expected
    assert result != replace(expected, reference_price_micro_per_kwh=None)
    assert result != replace(expected, remaining_bid_wh=np.array([0, 0]))
    assert (integer.ORDERS_MAX, integer.ENERGY_TOTAL_MAX) == (2**24, 2**52 - 1)


def test_a_certificate_is_written_and_verified():
    case = one_hour()
    window = microgrids.window_of(case.terms, case.bids)
    certificate = microgrids.certificate_of(window, case.together, case.alone, [1, 1])
    assert certificate.transfer_nano == [-905_000, 905_000]
    assert (microgrids.plan_of(certificate, 2, 1) == case.together.plan).all()
    verdicts = [
        microgrids.verify(case.terms, case.bids, weights, certificate, microgrids.GAP_PPB_DEFAULT)
        for weights in ([1, 1], [2, 1])
    ]
    verdict = microgrids.ClearingVerdict
    assert verdicts == [verdict.ACCEPTED, verdict.TRANSFERS_WRONG]


def test_a_window_built_without_demand_steps_is_repaired_and_bargained():
    case = two_hours()
    names = [column.name for column in fields(case.window) if not column.name.startswith("step_")]
    window = microgrids.Window(*(getattr(case.window, name) for name in names))
    separate = microgrids.without_trade(window)
    assert isinstance(separate, microgrids.Window)
    assert (microgrids.repair(window, case.together.plan) == case.together.plan).all()
    together = microgrids.account_of(window, case.together)
    bargain = microgrids.bargain_of(microgrids.account_of(separate, case.alone), together, [1, 1])
    assert sum(together.bounds) == 913_750_000
    assert (bargain.transfer_nano, bargain.first_loses) == ([195_000, -195_000], False)
    assert replace(bargain, first_savings_pico=[1, -2]).first_loses


def test_deposits_are_unchanged(window):
    deposits = [microgrids.exposure_nano(window.terms, bid, 10**6) for bid in window.bids]
    assert deposits == [2155190560000, 3350385175000, 3013459610000, 2357249050000]
    assert all(microgrids.bid_fits(window.terms, bid, 10**6) for bid in window.bids)


def test_the_manuals_clearing_example(window):
    cleared = solvers.clear_microgrids(window.terms, window.bids)
    assert cleared.surplus == pytest.approx(9102.126, abs=1e-3)
    assert cleared.gains == pytest.approx([2275.531] * 4, abs=1e-3)
    assert cleared.net_costs == pytest.approx(NET_COSTS, abs=1e-3)
    programme = solvers.programme_of(window.terms, window.bids)
    assert solvers.solve_alone(programme).cost == pytest.approx(36932.818, abs=1e-3)
    assert solvers.solve_together(programme).cost == pytest.approx(27830.692, abs=1e-3)


def test_the_manuals_rolling_day(window):
    """Optimal plans are not unique, so only the net costs are comparable between solvers."""
    day = solvers.roll(window.terms, window.bids)
    assert (day.costs - day.worth_transfers).sum(axis=1) == pytest.approx(NET_COSTS, abs=0.02)


@pytest.mark.parametrize(
    ("limit_kwh", "cost"), [(0.0, 36932.818), (500.0, 33612.521), (20_000.0, 27830.692)]
)
def test_the_manuals_pair_example(window, limit_kwh, cost):
    seller, buyer = np.array(list(permutations(range(4), 2))).T
    pairs = solvers.Pairs(seller, buyer, np.full(12, 0.005), np.full((12, 24), limit_kwh))
    solution = solvers.solve_pairs(solvers.programme_of(window.terms, window.bids), pairs)
    assert solution.costs.sum() == pytest.approx(cost, abs=1e-3)


@pytest.mark.parametrize(
    ("protocol", "messages", "state_hash"),
    [
        ("raft", 1657, "cd41fbebffaf20bc64f39f1a6716189d"),
        ("weighted-raft", 1519, "f73e95a03faff814a7195e4cdd4035aa"),
        ("flexible-raft", 2722, "9e5e96254d8dbe9ec09c9b14e2bc9635"),
    ],
)
def test_a_seed_gives_the_same_run(protocol, messages, state_hash):
    outcome = sim.run_plan(sim.plan_of(protocol, Profile.HARDENED, 1))
    assert (outcome.rule, outcome.messages, outcome.state_hash) == ("", messages, state_hash)
    assert sim.Trial(sim.Request(protocol, Profile.HARDENED).plan(1)).run() == outcome
    assert protocol in sim.PROTOCOLS


def test_a_plan_has_its_old_fields_in_their_old_order():
    plan = sim.plan_of("raft", Profile.HARDENED, 1)
    names = (
        "protocol profile seed weights spare rules timing network disk_us ppm clients reads "
        "payload_bytes think_us compact_every actions active_us twin"
    )
    assert sim.Plan(*(getattr(plan, name) for name in names.split())) == plan
    assert plan.timing == Timing(one_way_ms=15)
    slow_rules = replace(plan.rules, timeouts=RandomTimeout(5000, 9000))
    assert replace(plan, rules=slow_rules).unit_us == 5_000_000
    assert replace(plan, twin=True).names == [*plan.names, "n0"]


@pytest.mark.parametrize(
    ("name", "seed", "rule"),
    [
        ("vote not persisted", 0, "votes are durable"),
        ("reads without asking", 0, "linearizability"),
        ("weights change in one step", 5, "leader completeness"),
        ("half is enough", 8, "quorums meet"),
    ],
)
def test_the_manuals_broken_protocols_are_caught(name, seed, rule):
    mutant = sim.BROKEN[name]
    assert sim.run_plan(mutant.plan(seed), replica=mutant.make()).rule == rule
    assert rule in mutant.rule


def test_a_campaign_finds_and_shrinks_a_violation():
    request = sim.Request("weighted-raft", Profile.PAPER)
    (finding,) = sim.simulate(request, 2, 3, workers=0).violations
    assert (finding.seed, finding.property) == (2, "quorums meet")
    assert sim.shrink(request, 2, finding.property).replay(2) == finding.shrunk
