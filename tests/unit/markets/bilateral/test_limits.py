"""Registered device limits bound their owner's contracts; see [XIONG23], (4) and (5)."""

from __future__ import annotations

from random import Random

import msgspec
import pytest
from tests.support.bilateral_harness import DealBench, barrier, deal, register_device, terms_of
from tests.support.certificate_harness import ROOF
from tests.support.ledger_harness import LENGTH_S, SLOT

from gridpact.core.model import Phase, Side, Verdict
from gridpact.core.model.certificates import PowerLimits
from gridpact.ledger.certificates.devices import power_limits
from gridpact.ledger.rules.device_limits import most_wh
from gridpact.markets.bilateral import contracts

SLOT_WH = 9_000 * LENGTH_S // 3600
"""Maximum output of the rooftop plant in one slot."""
LOAD = {"technology": "load", "p_max_w": 0, "p_min_w": -2_000, "q_min_var": 0}


def test_total_sales_of_a_slot_are_limited_by_the_plant() -> None:
    bench = DealBench("sol", "bea", "cem")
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
    bench = DealBench(slots=2)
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


def test_the_limit_is_rounded_up_to_a_wh() -> None:
    limits = PowerLimits(1_000, None)
    assert [most_wh(limits, Side.OFFER, length_s) for length_s in (900, 901, 3600)] == [
        250,
        251,
        1_000,
    ]
    assert most_wh(limits, Side.BID, 900) is None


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
    assert excess_wh(DealBench("ann", "bob", "cem"), seed) <= 0


def test_a_mutant_without_limits_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(contracts, "can_do", lambda *_: True)
    assert excess_wh(DealBench("ann", "bob", "cem"), 0) > 0
