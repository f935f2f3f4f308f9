"""Requests on the ledger by hand: gates, prices, refusals, bills.

Import 0.30, export 0.08, network fee 0.02 per kWh, so prices lie between 0.08 and 0.28.
"""

import msgspec
import pytest
from tests.support.bilateral_harness import barrier, register_device
from tests.support.ledger_harness import LENGTH_S, MARKET, OPERATOR, SLOT, TARIFF
from tests.support.request_harness import MOST, RequestBench, request, supply

from gridpact.core.model import AccountMode, Phase, SharedEnergy, Side, TieRule, Verdict
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.rules.keys import shared_key
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.markets.requests.rules import DEFAULT_RULES
from gridpact.markets.requests.terms import SupplyCall

SUNS = [f"sun-{number}" for number in range(10)]


def traded_wh(bench: RequestBench, name: str, side: Side) -> list[int]:
    return [contract.energy_wh for contract in bench.contracts(name) if contract.side == side]


def test_equal_offers_share_a_request_to_the_watt_hour() -> None:
    """505 Wh of ten equal offers of 100 Wh: five sell 51, five 50."""
    bench = RequestBench("ann", *SUNS)
    bench.gate({"ann": (505, MOST)}, dict.fromkeys(SUNS, (100, 150000)))
    sold_wh = [sum(traded_wh(bench, sun, Side.OFFER)) for sun in SUNS]
    assert sold_wh == [51] * 5 + [50] * 5


def test_the_earlier_offer_sells_first_where_time_decides() -> None:
    rules = msgspec.structs.replace(DEFAULT_RULES, tie=TieRule.TIME)
    bench = RequestBench("ann", "sol", "sun", rules=rules)
    bench.accept(request(bench, "ann", 100))
    bench.move(Phase.CLOSED)
    bench.accept(
        supply(bench, "sol", 100, 150_000, submitted_ms=2),
        supply(bench, "sun", 100, 150_000, submitted_ms=1),
    )
    bench.move(Phase.CLEARED)
    assert (traded_wh(bench, "sol", Side.OFFER), traded_wh(bench, "sun", Side.OFFER)) == ([], [100])


def test_the_cheapest_offers_are_accepted_until_the_request_is_met() -> None:
    """600 of 800 Wh: all 500 of the cheap one, 100 of the next, nothing of the dear one."""
    bench = RequestBench("ann", "ben", "sol", "sun", "sky")
    bench.gate(
        {"ann": (400, MOST), "ben": (200, MOST)},
        {"sol": (500, 100_000), "sun": (200, 120_000), "sky": (100, 150_000)},
    )
    bench.settle({"ann": -400, "ben": -200, "sol": 500, "sun": 200, "sky": 100})
    paid = {name: bench.bill(name).total_nano for name in ("ann", "ben", "sol", "sun", "sky")}
    assert paid["sol"] == 500 * 100_000
    assert paid["sun"] == 100 * 120_000 + 100 * 80_000
    assert paid["sky"] == 100 * 80_000
    assert paid["ann"] + paid["ben"] == -(500 * 100_000 + 100 * 120_000 + 600 * 20_000)
    assert bench.slot().reference_price_micro_per_kwh == (500 * 100_000 + 100 * 120_000) // 600


def test_demand_without_an_affordable_offer_comes_from_the_grid() -> None:
    bench = RequestBench("ann", "sol")
    bench.gate({"ann": (400, 150_000)}, {"sol": (400, 150_001)})
    bench.settle({"ann": -400, "sol": 400})
    assert bench.bill("ann").total_nano == -400 * 300_000
    assert bench.slot().grid_import_wh == 400


def test_a_turnover_overflow_does_not_stall_the_slot() -> None:
    """Nothing is held for requests, so four members could name it where a kWh costs thousands."""
    names = [f"home-{number}" for number in range(8)]
    bench = RequestBench(*names)
    dear = msgspec.structs.replace(TARIFF, retail_micro_per_kwh=QUANTITY_MAX)
    slot_s, most = SLOT + LENGTH_S, QUANTITY_MAX - dear.network_fee_micro_per_kwh
    bench.open(first_s=slot_s, prices=dear)
    bench.accept(
        *(request(bench, member, QUANTITY_MAX, most, slot_s=slot_s) for member in names[:4])
    )
    bench.move(Phase.CLOSED, first_s=slot_s)
    bench.accept(
        *(supply(bench, member, QUANTITY_MAX, most, slot_s=slot_s) for member in names[4:])
    )
    bench.move(Phase.CLEARED, first_s=slot_s)
    assert (bench.slot(slot_s).trades, bench.slot(slot_s).orders) == (0, 8)


def test_the_call_publishes_the_demand_and_a_suggested_price() -> None:
    bench = RequestBench("ann", "ben", "sol")
    bench.accept(request(bench, "ann", 300), request(bench, "ben", 100))
    assert bench.call() is None
    bench.move(Phase.CLOSED)
    assert bench.call() == SupplyCall(400, 180_000)
    bench.accept(supply(bench, "sol", 100, 100_000))
    bench.move(Phase.CLEARED)
    assert bench.call() is None
    assert bench.recent().prices_micro_per_kwh == [100_000]
    bench.move(Phase.OPEN)
    bench.accept(request(bench, "ann", 300))
    bench.move(Phase.CLOSED)
    assert bench.call() == SupplyCall(300, 100_000)


def test_scarcity_moves_the_suggested_price() -> None:
    """400 requested, 100 offered: 3/5 of half the band at 50 % is 0.03 more."""
    rules = msgspec.structs.replace(DEFAULT_RULES, scarcity_percent=50)
    bench = RequestBench("ann", "sol", rules=rules)
    bench.gate({"ann": (400, MOST)}, {"sol": (100, 100_000)})
    bench.move(Phase.OPEN)
    bench.accept(request(bench, "ann", 300))
    bench.move(Phase.CLOSED)
    assert bench.call() == SupplyCall(300, 130_000)


def test_a_slot_has_as_many_gates_as_the_operator_gives_it() -> None:
    bench = RequestBench("ann", "ben", "sol")
    bench.gate({"ann": (300, MOST)}, {"sol": (500, 100_000)})
    bench.gate({"ben": (300, MOST)}, {"sol": (200, 120_000)})
    assert [contract.trade for contract in bench.contracts("sol")] == [0, 1]
    assert (bench.slot().trades, bench.slot().traded_wh, bench.slot().orders) == (2, 500, 4)
    bench.settle({"ann": -300, "ben": -300, "sol": 500})
    assert bench.bill("sol").total_nano == 300 * 100_000 + 200 * 120_000
    assert bench.bill("ben").grid_import_wh == 100


def test_a_later_request_replaces_the_earlier_one() -> None:
    bench = RequestBench("ann", "sol")
    bench.accept(request(bench, "ann", 300), request(bench, "ann", 200))
    bench.move(Phase.CLOSED)
    assert bench.call() == SupplyCall(200, 180_000)
    bench.accept(supply(bench, "sol", 300, 100_000), supply(bench, "sol", 150, 90_000))
    bench.move(Phase.CLEARED)
    assert traded_wh(bench, "ann", Side.BID) == [150]


def test_a_request_can_be_cancelled() -> None:
    bench = RequestBench("ann", "sol")
    nonce = bench.party("ann").nonce + 1
    bench.accept(request(bench, "ann", 300))
    bench.refuse(bench.cancel("ann", nonce + 5), Verdict.UNKNOWN_ORDER)
    bench.accept(bench.cancel("ann", nonce))
    bench.move(Phase.CLOSED)
    assert bench.call() is None
    bench.refuse(supply(bench, "sol", 300, 100_000), Verdict.NOT_CALLED)
    bench.move(Phase.CLEARED)
    assert bench.slot().trades == 0


def test_cancelling_a_request_keeps_the_contracts_of_earlier_gates() -> None:
    bench = RequestBench("ann", "sol")
    bench.gate({"ann": (300, MOST)}, {"sol": (300, 100_000)})
    bench.move(Phase.OPEN)
    nonce = bench.party("ann").nonce + 1
    bench.accept(request(bench, "ann", 50), bench.cancel("ann", nonce))
    bench.refuse(bench.cancel("ann", nonce), Verdict.UNKNOWN_ORDER)
    bench.walk(Phase.CLEARED)
    bench.settle({"ann": -300, "sol": 300})
    assert bench.bill("ann").bought_wh == 300


@pytest.mark.parametrize(
    ("energy_wh", "price", "verdict"),
    [
        (100, 280_001, Verdict.PRICE_OUT_OF_BAND),
        (100, 300_001, Verdict.PRICE_OUT_OF_BAND),
        (100, 79_999, Verdict.PRICE_OUT_OF_BAND),
        (0, 150_000, Verdict.ENERGY_MISSING),
    ],
)
def test_prices_outside_the_tariffs_and_energies_of_zero_are_refused(
    energy_wh: int, price: int, verdict: Verdict
) -> None:
    bench = RequestBench("ann", "sol")
    bench.refuse(request(bench, "ann", energy_wh, price), verdict)
    bench.accept(request(bench, "ann", 100))
    bench.move(Phase.CLOSED)
    bench.refuse(supply(bench, "sol", energy_wh, price), verdict)


def test_requests_and_offers_have_their_times() -> None:
    bench = RequestBench("ann", "sol")
    bench.refuse(supply(bench, "sol", 100, 100_000), Verdict.NOT_CALLED)
    bench.accept(request(bench, "ann", 100))
    bench.move(Phase.CLOSED)
    bench.refuse(request(bench, "sol", 100), Verdict.GATE_CLOSED)
    bench.refuse(supply(bench, "ann", 100, 100_000), Verdict.OWN_REQUEST)
    bench.move(Phase.CLEARED)
    bench.refuse(supply(bench, "sol", 100, 100_000), Verdict.NOT_CALLED)


def test_nobody_offers_or_requests_more_than_its_devices_can_do() -> None:
    """A plant of 999 W gives 250 Wh in a quarter of an hour, in all gates together."""
    bench = RequestBench("ann", "sol")
    register_device(bench, "sol", p_max_w=999)
    bench.accept(request(bench, "ann", 500))
    bench.move(Phase.CLOSED)
    bench.refuse(supply(bench, "sol", 251, 100_000), Verdict.BEYOND_DEVICES)
    bench.accept(supply(bench, "sol", 200, 100_000))
    bench.walk(Phase.CLEARED)
    bench.move(Phase.OPEN)
    bench.accept(request(bench, "ann", 300))
    bench.move(Phase.CLOSED)
    bench.refuse(supply(bench, "sol", 51, 100_000), Verdict.BEYOND_DEVICES)
    bench.accept(supply(bench, "sol", 50, 100_000))


def test_an_offer_without_generation_earns_nothing() -> None:
    """Con has no plant, so Ann buys that energy from the grid and Con pays for its own load."""
    bench = RequestBench("ann", "con")
    bench.gate({"ann": (200, MOST)}, {"con": (200, 100_000)})
    bench.settle({"ann": -200, "con": -100})
    assert bench.bill("ann").total_nano == -200 * 300_000
    assert bench.bill("con").total_nano == -100 * 300_000


def test_members_join_with_the_next_slot_and_leave_after_the_last() -> None:
    bench = RequestBench("ann")
    bench.accept(request(bench, "ann", 100))
    bench.join("new", mode=AccountMode.POSTPAID)
    barrier(bench)
    bench.refuse(request(bench, "new", 100), Verdict.METER_MISSING)
    asked = bench.write(OPERATOR, Kind.CLOSE_ACCOUNT, CloseAccount("ann", 0))
    bench.accept(asked)
    barrier(bench)
    assert bench.events[f"claim/{OPERATOR}/{bench.party(OPERATOR).nonce - 1}"] == (
        Verdict.ACCOUNT_IN_USE
    )


@pytest.mark.parametrize("kind", [Kind.REQUEST, Kind.SUPPLY_OFFER])
def test_other_markets_take_no_requests(kind: Kind) -> None:
    bench = RequestBench("ann")
    later = {"first_s": 2 * SLOT, "market": "lv2"}
    bench.accept(bench.tariff(**later), bench.phase(Phase.OPEN, **later))
    bench.refuse(
        request(bench, "ann", 100, kind=kind, slot_s=2 * SLOT, market="lv2"),
        Verdict.MECHANISM_WRONG,
    )


def test_meters_determine_the_settled_volume() -> None:
    """Sol gives 150 of the 300 Wh that it sold, so half of each contract counts."""
    bench = RequestBench("ann", "ben", "sol")
    bench.gate({"ann": (200, MOST), "ben": (100, MOST)}, {"sol": (300, 100_000)})
    bench.settle({"ann": -200, "ben": -100, "sol": 150})
    assert (bench.bill("ann").bought_wh, bench.bill("ben").bought_wh) == (100, 50)
    shared = bench.value(shared_key(MARKET, SLOT), SharedEnergy)
    assert (shared.shared_wh, shared.contracted_wh) == (150, 150)


def test_requesting_more_than_is_needed_gains_nothing() -> None:
    """Ben requests ten times its demand, so only a tenth of its contracts is settled."""
    honest, greedy = (RequestBench("ann", "ben", "sol") for _ in range(2))
    honest.gate({"ann": (200, MOST), "ben": (200, MOST)}, {"sol": (200, 150_000)})
    greedy.gate({"ann": (200, MOST), "ben": (2_000, MOST)}, {"sol": (200, 150_000)})
    bought_wh = []
    for bench in (honest, greedy):
        bench.settle({"ann": -200, "ben": -200, "sol": 200})
        bought_wh.append(bench.bill("ben").bought_wh)
    assert bought_wh == [100, 18]


def test_curtailment_does_not_reduce_the_remaining_volume() -> None:
    """Sol feeds in 100 Wh less, as the line asks; the other 200 Wh count."""
    bench = RequestBench("ann", "ben", "sol")
    bench.gate({"ann": (200, MOST), "ben": (100, MOST)}, {"sol": (300, 100_000)})
    cut = next(contract.trade for contract in bench.contracts("ben"))
    bench.accept(bench.curtailment((cut, 100, "line-7")))
    bench.settle({"ann": -200, "ben": -100, "sol": 200})
    assert (bench.bill("ann").bought_wh, bench.bill("ben").bought_wh) == (200, 0)


def test_unsold_energy_may_stay_in_the_sellers_battery() -> None:
    bench = RequestBench("ann", "sol")
    bench.gate({"ann": (200, MOST)}, {"sol": (300, 100_000)})
    bench.settle({"ann": -200, "sol": 200})
    assert bench.bill("sol").sold_wh == 200


def test_a_late_reading_settles_the_slot_again() -> None:
    bench = RequestBench("ann", "sol")
    bench.gate({"ann": (200, MOST)}, {"sol": (200, 100_000)})
    bench.settle({"ann": -200, "sol": 100}, Phase.SETTLED)
    bench.accept(bench.reading("sol", 0, 200, version=2))
    bench.move(Phase.FINAL)
    owed = bench.bill("ann").total_nano + bench.credit("ann").change.total_nano
    assert owed == -200 * 120_000
    assert bench.entry(f"requests/ann/{MARKET}/{SLOT}") is None
