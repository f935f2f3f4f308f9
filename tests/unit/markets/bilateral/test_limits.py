"""Unit limits and registered devices bound their owner's contracts; see [XIONG23], (4) and (5)."""

from random import Random

import msgspec
import pytest
from tests.support.bilateral_harness import (
    DealBench,
    accept_offer,
    barrier,
    binding_offer,
    deal,
    register_device,
    set_limits,
    terms_of,
)
from tests.support.certificate_harness import ROOF
from tests.support.ledger_harness import LENGTH_S, OPERATOR, SLOT
from tests.support.lifecycle_cases import apply

from gridpact.core.model import Phase, Side, Verdict
from gridpact.core.model.certificates import PowerLimits
from gridpact.ledger.certificates.devices import power_limits
from gridpact.ledger.rules.device_limits import PowerRange
from gridpact.ledger.rules.transactions import Kind, RaiseRules
from gridpact.markets.bilateral import contracts

SLOT_WH = 9_000 * LENGTH_S // 3600
"""Maximum output of the rooftop plant in one slot."""
LOAD = {"technology": "load", "p_max_w": 0, "p_min_w": -2_000, "q_min_var": 0}


def test_total_sales_of_a_slot_are_limited_by_the_plant() -> None:
    bench = DealBench("sol", "bea", "cem", sellers=("cem",))
    register_device(bench, "sol")
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", SLOT_WH - 100)))
    barrier(bench)
    held, roots = bench.account("sol"), bench.deals("sol")
    refused, allowed = terms_of("sol", "cem", 101), terms_of("cem", "sol", 90_000)
    bench.accept(deal(bench, "cem", refused))
    barrier(bench)
    assert bench.events["claim/cem/1"] == Verdict.BEYOND_DEVICES
    assert (bench.account("sol"), bench.deals("sol"), bench.deals("cem")) == (held, roots, [])
    bench.accept(deal(bench, "cem", terms_of("sol", "cem", 100)))
    bench.accept(deal(bench, "cem", allowed, submitted_ms=1))  # no load of Sol is registered
    barrier(bench)
    assert [bench.events[f"claim/cem/{nonce}"] for nonce in (2, 3)] == [Verdict.ACCEPTED] * 2


def test_a_registered_load_limits_purchases_but_not_sales() -> None:
    bench = DealBench()
    register_device(bench, "bea", **LOAD)
    most = 2_000 * LENGTH_S // 3600
    for number, wh in enumerate((most + 1, most)):
        bench.accept(deal(bench, "sol", terms_of("sol", "bea", wh), submitted_ms=number))
    bench.accept(deal(bench, "bea", terms_of("bea", "sol", 50_000)))
    barrier(bench)
    told = [bench.events[f"claim/{claim}"] for claim in ("sol/1", "sol/2", "bea/1")]
    assert told == [Verdict.BEYOND_DEVICES, Verdict.ACCEPTED, Verdict.ACCEPTED]


def test_one_slot_over_the_limit_rejects_the_whole_contract() -> None:
    bench = DealBench(slots=2, sellers=())
    register_device(bench, "sol")
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", 1, SLOT_WH + 1)))
    bench.walk(Phase.CLOSED, slots=2)
    assert bench.events["claim/sol/1"] == Verdict.BEYOND_DEVICES
    assert bench.deals("sol") == bench.deals("bea", SLOT + LENGTH_S) == []


@pytest.mark.parametrize(
    ("factor", "most_var", "gives_w"),
    [
        (1000, 0, 9_000),
        (800, 3_000, 4_000),  # Q = 0.75 P
        (800, 6_750, 9_000),
        (800, 6_749, 8_998),  # 8,998.67 W: the next whole one would need 6,749.25 var
        (999, 0, 0),
    ],
)
def test_reactive_power_bounds_active_power_by_the_power_factor(
    factor: int, most_var: int, gives_w: int
) -> None:
    roof = msgspec.structs.replace(ROOF, power_factor_permille=factor, q_max_var=most_var)
    assert power_limits([roof]) == PowerLimits(gives_w, None)


def test_batteries_count_in_both_directions_beside_a_load() -> None:
    storage = {"technology": "storage", "p_min_w": -3_000, "p_max_w": 2_000}
    battery = msgspec.structs.replace(ROOF, **storage)
    load = msgspec.structs.replace(ROOF, **LOAD)
    assert power_limits([ROOF, battery]) == PowerLimits(11_000, None)
    assert power_limits([ROOF, battery, load]) == PowerLimits(11_000, 5_000)
    assert power_limits([load]) == PowerLimits(None, 2_000)


def test_rounding_to_whole_wh_widens_the_range() -> None:
    power = PowerRange(500, 1_000)
    assert [power.fit_wh(5_000, length_s) for length_s in (900, 901, 3600)] == [250, 251, 1_000]
    assert [power.fit_wh(energy_wh, 901) for energy_wh in (124, 125)] == [0, 125]


def to_wh(power_w: int) -> int:
    return power_w * LENGTH_S // 3600


def limit_seller(**limits: int) -> DealBench:
    bench = DealBench("sol", "bea", "cem", slots=2, sellers=())
    assert apply(bench, set_limits(bench, "sol", **limits)) == Verdict.ACCEPTED
    return bench


def sell(bench: DealBench, *energy_wh: int, buyer: str = "bea", end: bool = False) -> Verdict:
    """Sign or end a sale by Sol; a rejection must change neither deals nor money."""
    before = bench.account("sol"), bench.deals("sol"), bench.deals(buyer)
    verdict = apply(bench, deal(bench, buyer, terms_of("sol", buyer, *energy_wh), end=end))
    after = bench.account("sol"), bench.deals("sol"), bench.deals(buyer)
    assert (before == after) == (verdict != Verdict.ACCEPTED)
    return verdict


BOUNDARIES = [
    ({"p_min_w": 1_000, "p_max_w": 4_000}, 1_000, 4_000),
    ({"q_min_var": 750, "q_max_var": 3_000, "power_factor_permille": 800}, 1_000, 4_000),
    ({"q_min_var": -1_500, "q_max_var": -300, "power_factor_permille": -800}, 400, 2_000),
]


@pytest.mark.parametrize(("limits", "min_w", "max_w"), BOUNDARIES)
def test_each_limit_holds_at_its_boundary_over_all_contracts(limits, min_w, max_w) -> None:
    bench, min_wh, max_wh = limit_seller(**limits), to_wh(min_w), to_wh(max_w)
    assert sell(bench, min_wh - 1) == sell(bench, max_wh + 1) == Verdict.BEYOND_DEVICES
    assert sell(bench, min_wh) == sell(bench, 1, buyer="cem") == Verdict.ACCEPTED
    assert sell(bench, max_wh - min_wh, buyer="cem") == Verdict.BEYOND_DEVICES
    assert sell(bench, max_wh - min_wh - 1, buyer="cem") == Verdict.ACCEPTED


@pytest.mark.parametrize(("limits", "min_w", "max_w"), BOUNDARIES)
def test_binding_offers_are_limited_at_the_same_boundaries(limits, min_w, max_w) -> None:
    bench, min_wh, max_wh = limit_seller(**limits), to_wh(min_w), to_wh(max_w)
    for energy_wh in (min_wh - 1, max_wh + 1):
        bench.refuse(binding_offer(bench, "sol", max_wh, energy_wh), Verdict.BEYOND_DEVICES)
    bench.accept(binding_offer(bench, "sol", min_wh, max_wh))


def test_an_acceptance_gets_only_what_fits_the_sellers_limits() -> None:
    bench = limit_seller(p_min_w=400, p_max_w=4_000)
    min_wh, max_wh = to_wh(400), to_wh(4_000)
    bench.accept(binding_offer(bench, "sol", max_wh, max_wh))
    assert apply(bench, accept_offer(bench, "cem", "sol", min_wh - 1)) == Verdict.BEYOND_DEVICES
    assert sell(bench, max_wh - 7, buyer="cem") == Verdict.ACCEPTED
    assert apply(bench, accept_offer(bench, "bea", "sol", 50, min_wh - 1)) == Verdict.ACCEPTED
    assert [bought.energy_wh for bought in bench.deals("bea")] == [7]
    assert bench.deals("bea", SLOT + LENGTH_S) == []


def test_a_termination_cannot_leave_less_than_the_minimum() -> None:
    bench, min_wh = limit_seller(p_min_w=1_000), to_wh(1_000)
    assert sell(bench, min_wh) == sell(bench, 5, buyer="cem") == Verdict.ACCEPTED
    assert sell(bench, min_wh, end=True) == Verdict.BEYOND_DEVICES
    assert sell(bench, 5, buyer="cem", end=True) == Verdict.ACCEPTED
    assert sell(bench, min_wh, end=True) == Verdict.ACCEPTED


@pytest.mark.parametrize("limits", [{"p_max_w": 0}, {"p_min_w": 9_000}])
def test_contracts_outlast_new_limits_and_can_be_ended(limits) -> None:
    bench = limit_seller()
    assert sell(bench, 10) == sell(bench, 5, buyer="cem") == Verdict.ACCEPTED
    assert apply(bench, set_limits(bench, "sol", **limits)) == Verdict.ACCEPTED
    assert sell(bench, 1) == Verdict.BEYOND_DEVICES
    assert sell(bench, 10, end=True) == Verdict.ACCEPTED


def test_a_household_without_a_plant_sells_nothing() -> None:
    bench = DealBench(sellers=())
    assert sell(bench, 50_000) == sell(bench, 1) == Verdict.BEYOND_DEVICES
    bench.refuse(binding_offer(bench, "sol", 1), Verdict.BEYOND_DEVICES)


def test_a_raised_ledger_limits_a_member_once_the_operator_registers_it() -> None:
    bench = DealBench(sellers=(), version=5)
    assert sell(bench, 50_000) == Verdict.ACCEPTED
    raised = bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(6, 0))
    assert apply(bench, raised) == sell(bench, 2) == Verdict.ACCEPTED
    assert apply(bench, set_limits(bench, "sol", 0)) == Verdict.ACCEPTED
    assert sell(bench, 1) == Verdict.BEYOND_DEVICES


def test_the_operators_limits_replace_those_of_certificate_devices() -> None:
    bench = limit_seller(p_max_w=20_000)
    register_device(bench, "sol")
    assert sell(bench, to_wh(20_000)) == Verdict.ACCEPTED


@pytest.mark.parametrize(
    "limits",
    [
        {"p_min_w": 2, "p_max_w": 1},
        {"power_factor_permille": 0},
        {"q_min_var": 1, "q_max_var": 9},
        {"q_min_var": 1, "q_max_var": 9, "power_factor_permille": -800},
        {"p_max_w": 999, "q_min_var": 750, "q_max_var": 900, "power_factor_permille": 800},
    ],
)
def test_limits_that_no_output_satisfies_are_rejected(limits) -> None:
    bench = DealBench()
    bench.refuse(set_limits(bench, "sol", **limits), Verdict.RANGE_WRONG)


def test_limits_need_a_member() -> None:
    bench = DealBench()
    assert apply(bench, set_limits(bench, "nobody")) == Verdict.UNKNOWN_PARTY


def excess_wh(bench: DealBench, seed: int) -> int:
    """Sign contracts at random; return how far any member's sales of a slot are beyond its roof."""
    chance, members = Random(seed), bench.members
    for name in members:
        register_device(bench, name)
    for number in range(12):
        seller, buyer = chance.sample(members, 2)
        terms = terms_of(seller, buyer, chance.randrange(1, SLOT_WH), number=number)
        bench.accept(deal(bench, chance.choice((seller, buyer)), terms, submitted_ms=number))
        if chance.random() < 0.5:
            barrier(bench)
    barrier(bench)
    sold_wh = [
        sum(contract.energy_wh for contract in bench.deals(name) if contract.side == Side.OFFER)
        for name in members
    ]
    assert any(sold_wh)
    return max(sold_wh) - SLOT_WH


@pytest.mark.parametrize("seed", range(3))
def test_no_order_of_contracts_leads_beyond_a_plant(seed: int) -> None:
    assert excess_wh(DealBench("ann", "bob", "cem", sellers=()), seed) <= 0


def test_a_mutant_without_limits_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(contracts, "fit_total_wh", lambda *arguments: arguments[-1])
    assert excess_wh(DealBench("ann", "bob", "cem", sellers=()), 0) > 0
