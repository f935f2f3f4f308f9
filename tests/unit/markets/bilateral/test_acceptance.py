"""Binding offers, their acceptance, and the handling fee under a timetable."""

import pytest
from msgspec.structs import replace
from tests.support.bilateral_harness import (
    PRICE,
    DealBench,
    accept_offer,
    barrier,
    binding_offer,
    contract_offer,
    deal,
    terms_of,
)
from tests.support.ledger_harness import LENGTH_S, MARKET, SLOT, UNIT
from tests.support.timetables import TIMETABLE, TimedBench

from gridpact.core.model import AccountMode, Phase, Verdict
from gridpact.ledger.rules.transactions import CancelOrder, Kind
from gridpact.markets.bilateral.acceptance import ACCEPTANCES_MAX, draw_lot
from gridpact.markets.bilateral.rules import DEFAULT_RULES, bilateral_market
from gridpact.markets.bilateral.terms import ContractBody

STARTS = range(SLOT, SLOT + 3 * LENGTH_S, LENGTH_S)


@pytest.fixture
def bench():
    return DealBench("sol", "bea", "cem", slots=3)


def list_contracted_wh(bench, member):
    return [sum(deal.energy_wh for deal in bench.deals(member, start_s)) for start_s in STARTS]


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("bea_ms", [0, 2])
def test_buyers_get_the_overlap_by_lot_whenever_they_sign_or_arrive(bench, order, bea_ms):
    transactions = [
        binding_offer(bench, "sol", 0, 1_000, 500),
        accept_offer(bench, "bea", "sol", 700, 700, 700, at_ms=bea_ms),
        accept_offer(bench, "cem", "sol", 600, 600, at_ms=1),
    ]
    bench.accept(*transactions[::order])
    barrier(bench)
    assert list_contracted_wh(bench, "cem") == [0, 300, 0]
    assert list_contracted_wh(bench, "bea") == [0, 700, 500]
    assert list_contracted_wh(bench, "sol") == [0, 1_000, 500]
    assert {deal.price_micro_per_kwh for deal in bench.deals("sol", STARTS[1])} == {PRICE}


def test_each_buyer_wins_about_half_of_the_days():
    bodies = [ContractBody(MARKET, SLOT + day * 86_400, 0) for day in range(200)]
    assert 80 < sum(draw_lot("m1", body) < draw_lot("m2", body) for body in bodies) < 120


def withdraw(bench):
    offer = binding_offer(bench, "sol", 1, 1)
    return [offer, bench.write("sol", Kind.CANCEL, CancelOrder(MARKET, SLOT, 1))]


@pytest.mark.parametrize(
    ("publish", "verdict"),
    [
        (lambda bench: [contract_offer(bench, "sol")], Verdict.UNKNOWN_ORDER),
        (lambda bench: [binding_offer(bench, "sol", 1, price=PRICE + 1)], Verdict.UNKNOWN_ORDER),
        (withdraw, Verdict.UNKNOWN_ORDER),
        (
            lambda bench: [binding_offer(bench, "sol", 1, buyers=["cem"])],
            Verdict.CONTRACT_PARTIES_WRONG,
        ),
        (lambda bench: [binding_offer(bench, "sol", 0, 1)], Verdict.CONTRACT_EMPTY),
    ],
)
def test_no_contract_arises_beyond_the_sellers_consent(bench, publish, verdict):
    bench.accept(*publish(bench), accept_offer(bench, "bea", "sol", 1_000))
    barrier(bench)
    assert bench.events["claim/bea/1"] == verdict
    assert list_contracted_wh(bench, "sol") == [0, 0, 0]
    assert bench.account("bea")[1] == 0


def test_a_buyer_without_funds_leaves_the_offer_to_the_next(bench):
    bench.join("pia", deposit_nano=1)
    bench.open(first_s=(later_s := STARTS.stop), prices=bench.slot().tariff)
    bench.accept(
        binding_offer(bench, "sol", 1_000, first_s=later_s),
        accept_offer(bench, "pia", "sol", 1_000, first_s=later_s, at_ms=1),
        accept_offer(bench, "bea", "sol", 1_000, first_s=later_s, at_ms=2),
    )
    barrier(bench)
    assert [(d.counterparty, d.energy_wh) for d in bench.deals("sol", later_s)] == [("bea", 1_000)]


def test_acceptances_are_limited_and_end_with_the_offers_at_the_first_gate(bench):
    bench.accept(binding_offer(bench, "sol", 0, 5))
    for nonce in range(1, ACCEPTANCES_MAX + 1):
        bench.accept(accept_offer(bench, "bea", "sol", 0, 5, nonce=nonce))
    bench.refuse(accept_offer(bench, "bea", "sol", 0, 5, nonce=99), Verdict.TOO_MANY_ORDERS)
    bench.move(Phase.CLOSED)
    assert list_contracted_wh(bench, "bea") == [0, 5, 0]
    assert not [key for key in bench.application.state.entries if "-offers/" in key]
    bench.refuse(accept_offer(bench, "cem", "sol", 0, 5), Verdict.GATE_CLOSED)


@pytest.mark.parametrize(("cleared_s", "fee_nano"), [(SLOT - 1, UNIT), (SLOT, 0)])
def test_the_handling_fee_is_due_only_if_the_first_slot_does_not_lapse(cleared_s, fee_nano):
    rules = replace(DEFAULT_RULES, handling_fee_nano=UNIT)
    bench = TimedBench(bilateral_market(MARKET, LENGTH_S, rules))
    bench.join("sol", "bea", mode=AccountMode.POSTPAID)
    bench.price_day()
    bench.run_until(SLOT - TIMETABLE.gate_s - 1)
    bench.accept(deal(bench, "sol", terms_of("sol", "bea", 1_000, price=200_000)))
    bench.run_until(SLOT - TIMETABLE.gate_s)
    bench.now_s = cleared_s
    bench.run_until(cleared_s)
    assert [sum(bench.account(member)) for member in ("sol", "bea")] == [-fee_nano] * 2
    assert not [key for key in bench.application.state.entries if key.startswith("contract-fees")]
