"""A bargain counts stored energy, and carries what a slot cannot pay."""

from itertools import product
from random import Random

import numpy as np
import pytest
from msgspec.structs import astuple, replace
from tests.support.bargain_harness import RULES, bid_of
from tests.support.hourly_street import describe_street
from tests.support.ledger_harness import LENGTH_S, MARKET, Bench
from tests.support.real_market import RealBench, slot_start

import gridpact
from gridpact.community.creation import LIMITS
from gridpact.core.model import Certificate, MicrogridTerms, Phase, Verdict
from gridpact.core.model.microgrids import Carry, GreenStep, Storage, Turbine
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.rules.genesis import HOUSEHOLD_SCORING, Deviations, Market
from gridpact.ledger.rules.transactions import Kind, RaiseRules
from gridpact.ledger.succession.carry_over import select_entries
from gridpact.markets.microgrid.agents.bids import compute_content_change_uwh
from gridpact.markets.microgrid.bargaining import read_clearing_terms, tariffs_of_window
from gridpact.markets.microgrid.carry import agree_transfers, carry_key
from gridpact.markets.microgrid.demand_steps import advance_bid, with_steps
from gridpact.markets.microgrid.exact import window_of, without_trade
from gridpact.markets.microgrid.exact.array_codec import pack
from gridpact.markets.microgrid.exact.bound import storage_bounds_pico
from gridpact.markets.microgrid.exact.stored_energy import LaterPlans, compute_cost_terms
from gridpact.markets.microgrid.rules import BargainWeight
from gridpact.markets.microgrid.solver.clearing import solve_clearing, solve_storage_clearing

CENT, UWH = 10**7, 10**6
MICROGRID = Market(MARKET, LENGTH_S, "microgrid", RULES)
EMPTY = Storage(1000, 1000, 1000, 0, 1000 * UWH, 0, 0)
FULL = replace(EMPTY, content_start_uwh=1000 * UWH)
NONE = [0, 0]
NOON = {
    "ada": bid_of(NONE, NONE, NONE, storage=EMPTY),
    "ben": bid_of([0, 1000], NONE, NONE),
    "dan": bid_of(NONE, NONE, NONE),
    "sun": bid_of(NONE, NONE, [1000, 0]),
}
"""Ada can store Sun's kWh for Ben's evening."""


class Street(RealBench):
    """A real market with a feed-in tariff of 8 cents, a fee of 5, and these retail prices."""

    def __init__(self, bids, retail_cents=(30, 30), market=MICROGRID, rules=None):
        self.bids, self.retail_cents = dict(bids), retail_cents
        super().__init__(*bids, market=market, slots=len(retail_cents), rules=rules, limits=LIMITS)

    def open(self, *, slots, prices):
        prices = replace(prices, network_fee_micro_per_kwh=50_000)
        for index, cents in enumerate(self.retail_cents):
            tariff = replace(prices, retail_micro_per_kwh=cents * 10_000)
            self.accept(self.tariff(tariff, first_s=slot_start(index)))
        self.move(Phase.OPEN, slots=slots)

    def close_gate(self, index=0):
        start_s = slot_start(index)
        self.accept(*(self.microgrid(name, bid, slot_s=start_s) for name, bid in self.bids.items()))
        self.move(Phase.CLOSED, first_s=start_s)

    def solve(self, index=0, solver=solve_storage_clearing):
        terms = read_clearing_terms(self.view, self.genesis, self.market, slot_start(index))
        solved, left_out = solver(self.market.rules, terms, self.bids)
        return self.clearing(solved.certificate, *left_out, slot_s=slot_start(index))

    def clear(self, index=0, solver=solve_storage_clearing):
        """Clear a slot, advance the bids, and return the agreed transfers in cents."""
        self.close_gate(index)
        self.accept(self.solve(index, solver))
        self.move(Phase.CLEARED, first_s=slot_start(index))
        transfers = []
        for name, bid in self.bids.items():
            own = self.agreement(name, slot_start(index))
            change_uwh = compute_content_change_uwh(bid.storage, own.charge_wh, own.discharge_wh)
            self.bids[name] = advance_bid(bid, bid.storage.content_start_uwh + change_uwh)
            transfers.append(own.transfer_nano / CENT)
        return transfers

    def list_carries(self):
        carries = (self.view.get(carry_key(name, MARKET), Carry) for name in self.bids)
        return [carry.amount_nano / CENT if carry else 0 for carry in carries]

    def list_balances(self):
        assert not any(self.account(name)[1] for name in self.bids)
        return [self.account(name)[0] / CENT for name in self.bids]


def about(*cents):
    """A plan in whole Wh can leave one of them unsold."""
    return pytest.approx(list(cents), abs=0.06)


def test_a_battery_that_stores_for_a_neighbour_gives_everybody_the_same_gain():
    street = Street(NOON)
    assert street.clear(0) == about(-8, 0, 0, 8)
    assert street.list_carries() == about(-3.75, 1.25, 1.25, 1.25)
    assert street.clear(1) == about(16, -22, 3, 3)
    assert street.list_carries() == about(0, 0, 0, 0)
    street.deliver({"ada": [-1000, 1000], "ben": [0, -1000], "sun": [1000, 0]})
    # Each gains 3 cents: the grid operator bills both buyers 5, Ben saves 30, and Sun forgoes 8.
    assert street.list_balances() == about(3 + 5, 3 + 5 - 30, 3, 3 + 8)


def test_weights_divide_the_days_gain():
    rules = replace(RULES, weights=[BargainWeight("ada", 3)])
    street = Street(NOON, market=replace(MICROGRID, rules=rules))
    assert np.add(street.clear(0), street.clear(1)).tolist() == about(6 + 5, 2 + 5 - 30, 2, 2 + 8)


def test_a_wrong_reading_changes_only_its_own_slot():
    street = Street(NOON)
    street.clear(0)
    street.clear(1)
    street.deliver({"ada": [0, 1000], "ben": [0, -1000]})
    assert street.list_balances() == about(16, -22, 3, 3)


@pytest.mark.parametrize(("day", "expected"), [(None, 3), ("2099-01-01", 4.25)])
def test_a_carry_counts_only_on_its_day(day, expected):
    street = Street(NOON)
    street.clear(0)
    street.close_gate(1)
    street.accept(street.solve(1))
    draft, start_s = street.view, slot_start(1)
    (tariff,) = tariffs_of_window(draft, MICROGRID, start_s)
    tariff = replace(tariff, billing_day=day or tariff.billing_day)
    bargained = street.value(f"clearing/{MARKET}/{start_s}", object).agreements
    bids = {name: street.value(f"bids/{name}/{MARKET}/{start_s}", object) for name in NOON}
    agreements = dict(zip(NOON, bargained, strict=True))
    agreed = agree_transfers(draft, MARKET, [tariff], bids, agreements, [1] * 4)
    assert [agreed["dan"].transfer_nano / CENT] == about(expected)


def test_a_carry_does_not_hold_up_a_move():
    street = Street(NOON)
    street.clear(0)
    entries = street.application.state.entries
    carried, obstacles = select_entries(street.genesis, entries, LEAVES, keeps_market=False)
    assert carry_key("ada", MARKET) in entries.keys() - {*carried, *obstacles}


SLOW = replace(FULL, content_max_uwh=2000 * UWH, content_start_uwh=2000 * UWH)
BATTERIES = {
    "ada": bid_of([0, 1000, 0], [0] * 3, [0] * 3, storage=EMPTY),
    "eve": bid_of([0, 1000, 1000], [0] * 3, [0] * 3, storage=SLOW),
}
"""Eve's battery is too slow to supply both at the peak, and she could use its energy afterwards."""


def test_a_buyer_who_charges_can_pay_more_than_the_slots_retail_price():
    # Ada saves 60 - 5 cents, and Eve gives up 30.
    assert Street(BATTERIES, (30, 60, 30)).clear() == about(-42.5, 42.5)


@pytest.mark.parametrize(
    ("net_wh", "expected"), [({"eve": [1000, 0, 0]}, [-17, 17]), ({"ada": [-1000, 0, 0]}, [5, -5])]
)
def test_that_higher_price_raises_no_damages(net_wh, expected):
    market = replace(MICROGRID, scores=HOUSEHOLD_SCORING, deviations=Deviations())
    bids = {name: replace(bid, shortage_micro_per_kwh=0) for name, bid in BATTERIES.items()}
    street = Street(bids, (30, 60, 30), market)
    street.clear()
    for phase in (Phase.CLOSED, Phase.CLEARED):
        street.move(phase, first_s=slot_start(1), slots=2)
    street.deliver(net_wh)
    assert street.list_balances() == about(*expected)


def test_a_buyer_pays_at_most_its_deposit():
    street = Street(BATTERIES, (30, 900, 800))
    street.close_gate()
    _, deposit_nano = street.account("ada")
    street.accept(street.solve())
    street.move(Phase.CLEARED)
    agreed = street.agreement("ada")
    assert agreed.escrow_nano == 5 * CENT - agreed.transfer_nano == deposit_nano


@pytest.fixture(scope="module")
def proof():
    terms = MicrogridTerms([300_000] * 2, [80_000] * 2, 25_000, RULES.end_micro_per_kwh)
    return solve_storage_clearing(RULES, terms, NOON)[0].certificate


def pack_one(number):
    return pack(np.array([[[number]]]))


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [
        ({}, Verdict.ACCEPTED),
        ({"later_plan": b""}, Verdict.CLEARING_SHAPE_WRONG),
        ({"later_duals": b""}, Verdict.CLEARING_SHAPE_WRONG),
        ({"later_duals": pack_one(1)}, Verdict.CLEARING_OVERFLOW),
        ({"later_duals": pack_one(-(2**60))}, Verdict.CLEARING_OVERFLOW),
        ({"later_plan": pack_one(-1001)}, Verdict.CLEARING_ALONE_LIMIT_BROKEN),
        ({"later_plan": pack_one(1)}, Verdict.CLEARING_ALONE_LIMIT_BROKEN),
        ({"later_plan": pack_one(-900)}, Verdict.CLEARING_ALONE_GAP_TOO_WIDE),
        ({"later_duals": pack_one(-(10**9))}, Verdict.CLEARING_ALONE_GAP_TOO_WIDE),
        (None, Verdict.CLEARING_SHAPE_WRONG),
    ],
)
def test_the_value_of_stored_energy_must_be_proved(proof, changes, verdict):
    street = Street(NOON)
    street.close_gate()
    sent = Certificate(*astuple(proof)[:-2]) if changes is None else replace(proof, **changes)
    assert street.told(street.clearing(sent)) == [verdict]
    assert (street.entry(f"clearing/{MARKET}/{slot_start(0)}") is None) == bool(verdict)


def test_a_market_that_pays_agreed_energy_keeps_the_papers_bargain():
    bench = Bench(replace(Street(NOON).genesis, terms=[]))
    bench.join(*NOON, deposit_nano=1000 * CENT)
    bench.open(slots=2)
    bench.accept(*(bench.microgrid(name, bid) for name, bid in NOON.items()))
    bench.move(Phase.CLOSED)
    terms = MicrogridTerms([300_000] * 2, [80_000] * 2, 20_000, RULES.end_micro_per_kwh)
    proof = solve_storage_clearing(RULES, terms, NOON)[0].certificate
    verdicts = bench.told(bench.clearing(proof), bench.clearing(Certificate(*astuple(proof)[:-2])))
    assert verdicts == [Verdict.CLEARING_SHAPE_WRONG, Verdict.DEPOSIT_SHORT]


def test_rules_10_keep_their_bargain_and_a_clearing_outlasts_the_upgrade():
    street = Street(BATTERIES, (30, 60, 30), rules=10)
    assert street.clear(0, solve_clearing) == about(2.5, -2.5)
    assert street.list_carries() == about(0, 0)
    street = Street(BATTERIES, (30, 60, 30), rules=10)
    street.close_gate()
    street.accept(street.solve(0, solve_clearing))
    assert street.apply(Kind.RAISE_RULES, RaiseRules(11, 0)) == Verdict.ACCEPTED
    street.move(Phase.CLEARED)
    assert street.slot().traded_wh >= 999


def draw_bid(rng, periods, wh_max, *, is_sunny=True):
    """Draw a bid with a battery, a turbine and two steps of green demand."""

    def draw(*limits_wh):
        return [rng.randint(0, limit_wh) for limit_wh in limits_wh]

    load = draw(*[wh_max] * periods)
    green = draw(*load)
    capacity_uwh = 4 * wh_max * UWH
    start_uwh, end_uwh = draw(capacity_uwh, capacity_uwh // 2)
    power_wh = rng.randint(wh_max // 2, wh_max)
    storage = Storage(power_wh, rng.randint(800, 1000), 950, 0, capacity_uwh, start_uwh, end_uwh)
    turbine = Turbine(rng.randint(0, min(2**20, 10**8 // wh_max)), 200_000, wh_max // 2)
    sun = draw(*[3 * wh_max * is_sunny] * periods)
    bid = bid_of(load, green, sun, turbine=turbine, storage=storage)
    return with_steps(bid, [GreenStep(draw(*green), 20_000)])


def draw_terms(rng, periods):
    retail = [rng.randint(200_000, 500_000) for _ in range(periods)]
    feed_in = [rng.randint(-50_000, 120_000) for _ in range(periods)]
    return MicrogridTerms(retail, feed_in, 10_000, rng.randint(0, 10**6))


@pytest.mark.parametrize("seed", range(20))
def test_no_duals_bound_the_cost_above_the_best_plan(seed):
    rng = Random(seed)
    window = without_trade(
        window_of(draw_terms(rng, 2), [draw_bid(rng, 2, 4, is_sunny=seed % 4 > 0)])
    )
    plans = (compute_cost_terms(window, np.array([wh])) for wh in product(range(-4, 5), repeat=2))
    best = min(terms.sum() for terms in plans if terms is not None)
    for _ in range(20):
        duals = np.array([[-rng.choice([0, rng.randint(0, 6 * 10**8)]) for _ in range(2)]])
        assert storage_bounds_pico(window, duals)[0] <= best


@pytest.mark.parametrize("seed", range(12))
def test_the_solvers_later_plans_pass_and_no_period_saves_more_than_the_window(seed):
    rng = Random(seed)
    terms, wh_max = draw_terms(rng, 8), 10 ** (2 + seed % 5)
    bids = {name: draw_bid(rng, 8, wh_max, is_sunny=name == "a") for name in "abc"}
    solved, _ = solve_storage_clearing(RULES, terms, bids)
    savings_pico = LaterPlans(terms, list(bids.values()), solved.certificate).verify(RULES.gap_ppb)
    assert sum(savings_pico) // 1000 <= solved.surplus_nano + CENT


def test_25_members_with_batteries_keep_trading_after_the_upgrade():
    """The day has the 100 quarter hours of a clock change, and the sites draw up to 400 kW."""
    rng = Random(1)
    bids = {f"m{n:02}": draw_bid(rng, 100, 100_000, is_sunny=n % 3 == 0) for n in range(25)}
    street = Street(bids, [rng.randint(25, 45) for _ in range(100)], rules=10)
    assert street.apply(Kind.RAISE_RULES, RaiseRules(11, 0)) == Verdict.ACCEPTED
    street.close_gate()
    street.accept(street.solve())
    street.move(Phase.CLEARED)
    assert street.slot().traded_wh > 0
    assert all(street.agreement(name) for name in bids)


def run_street(folder, homes, battery, **tariff):
    content = describe_street(folder, homes, "microgrid")
    content["tariff"] |= tariff
    content["participant"][0] |= {"own_battery": True, "battery": battery}
    return gridpact.run(content, engine="memory")


def test_an_owner_who_sells_at_the_peak_does_not_lose(tmp_path):
    owner = {
        "load": lambda _, hour: 0.3 + 2 * (hour >= 21),
        "pv": lambda _, hour: 1.0 * (8 <= hour < 16),
    }
    neighbour = {"load": lambda _, hour: 0.05 + 0.9 * (17 <= hour < 21)}
    homes = {"owner": owner, "a": neighbour, "b": neighbour}
    peak = {"days": "all", "from": "17:00", "to": "21:00", "retail": 0.42}
    battery = {"capacity_wh": 6000, "charge_w": 3000}
    gains = run_street(tmp_path, homes, battery, retail=0.26, window=[peak]).members
    assert gains["difference_nano"].min() > 10 * CENT
    assert np.ptp(gains["difference_nano"].to_numpy()) < 2 * CENT


def test_a_battery_stores_for_a_neighbour_who_draws_little_by_day(tmp_path):
    homes = {
        "owner": {"load": lambda *_: 0.1},
        "neighbour": {"load": lambda _, hour: 1.4 if 19 <= hour < 22 else 0.04},
        "plant": {"pv": lambda _, hour: 10 * (11 <= hour < 14)},
    }
    run = run_street(tmp_path, homes, {"capacity_wh": 9000, "charge_w": 3000})
    assert sum(slot.state.traded_wh for slot in run.result.slots[19:22]) > 4000
