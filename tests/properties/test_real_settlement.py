"""Invariants of a real market's bills, for random orders, readings, allocations and corrections."""

from random import Random

import pytest
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET
from tests.support.real_market import (
    FEE,
    FEED_IN,
    NEXT_PERIOD,
    PERIOD,
    RETAIL,
    RealBench,
    slot_start,
)
from tests.support.searches import seeds

from gridpact.core.model import LineKind, Phase, Side, Verdict
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS
from gridpact.ledger.days.corrections import divide_day
from gridpact.ledger.days.intervals import DayReadings, slot_wh
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.orderbook.rules import book_market

MEMBERS, SLOTS = ("ada", "ben", "cleo", "dan", "sun"), 3


def draw_energy(rng):
    return [rng.choice([0, 1, -1, *rng.sample(range(-5_000, 5_000), 6)]) for _ in range(SLOTS)]


def play_day(seed, own_supplier):
    """Trade and settle a day with late readings; return the bench and the final readings."""
    rng = Random(seed)
    mechanism = BUILT_IN_ORDER_BOOKS[seed % len(BUILT_IN_ORDER_BOOKS)]
    market = book_market(MARKET, LENGTH_S, mechanism=mechanism)
    bench = RealBench(*MEMBERS, market=market, slots=SLOTS, own_supplier=own_supplier)
    metered = {name: draw_energy(rng) for name in MEMBERS}
    bench.accept(
        *(
            bench.order(
                name,
                Side.OFFER if wh > 0 else Side.BID,
                rng.randint(FEED_IN, 200_000) if wh > 0 else rng.randint(160_000, RETAIL - FEE),
                1 + abs(wh) * rng.randrange(200) // 100,
                slot_s=slot_start(index),
            )
            for name in MEMBERS
            for index, wh in enumerate(metered[name])
        )
    )
    bench.deliver(metered, last=Phase.SETTLED)
    metered[rng.choice(MEMBERS)] = draw_energy(rng)
    bench.report(metered, version=2)
    stated = None
    if seed % 4 == 0:
        stated = {name: [wh * rng.randrange(5) // 4 for wh in metered[name]] for name in MEMBERS}
    bench.import_file(metered, stated)
    bench.advance(Phase.FINAL)
    assert bench.bill_day() == Verdict.ACCEPTED
    return rng, bench, metered, stated


def check_bills(bench, metered, limits, own_supplier):
    for name in MEMBERS:
        total_nano = bench.sum_period(name, PERIOD) + bench.sum_period(name, NEXT_PERIOD)
        assert bench.account(name) == (total_nano, 0), "each amount is posted once"
        lines = bench.member_day(name).lines
        assert sum(line.amount_nano for line in lines) == total_nano
        (point,) = bench.member_day(name).points
        assert point.taken_wh == sum(max(0, -wh) for wh in metered[name])
        assert point.given_wh == sum(max(0, wh) for wh in metered[name])
        if own_supplier:
            assert {line.kind for line in lines} <= {LineKind.PURCHASE, LineKind.SALE}
            total_nano += (point.given_wh - point.sold_wh) * FEED_IN
            total_nano -= (point.taken_wh - point.allocated_wh) * RETAIL + point.allocated_wh * FEE
        assert total_nano >= point.given_wh * FEED_IN - point.taken_wh * RETAIL, "never worse off"
    if own_supplier:
        assert bench.system("grid") == 0
    shares = list_shares(bench)
    traded_wh = sum(share.bought.traded_wh for own in shares.values() for share in own)
    assert abs(bench.system("fund")) <= traded_wh * (RETAIL - FEE - FEED_IN), "the fund's risk"
    for index in range(SLOTS):
        needs = [max(0, -limits[name][index]) for name in MEMBERS]
        surpluses = [max(0, limits[name][index]) for name in MEMBERS]
        bought = [shares[name][index].bought.total_wh for name in MEMBERS]
        sold = [shares[name][index].sold.total_wh for name in MEMBERS]
        assert sum(bought) == sum(sold) == min(sum(needs), sum(surpluses))
        assert all(map(int.__le__, bought + sold, needs + surpluses, strict=True)), (
            "no Wh is billed twice"
        )


def list_shares(bench):
    prices = bench.value(day_prices_key(MARKET, DAY), DayPrices)
    return divide_day(
        bench.view, bench.market, DayReadings.read(bench.view, MARKET, prices)
    ).corrected


@seeds(12, 36)
def test_bills_hold_their_invariants_through_corrections(seed):
    own_supplier = int(seed % 5 > 0)
    rng, bench, first, first_stated = play_day(seed, own_supplier)
    check_bills(bench, first, first_stated or first, own_supplier)
    assert all(
        bench.sum_period(name) == bench.account(name)[0] == sum_daily(bench, name)
        for name in MEMBERS
    )
    fund_nano, metered = bench.system("fund"), dict(first)
    bench.import_file(metered)  # withdraws the allocation
    bench.bill_day(NEXT_PERIOD)
    for _ in range(3):
        before = list_shares(bench)
        counts = {name: len(bench.list_lines(name, NEXT_PERIOD)) for name in MEMBERS}
        name = rng.choice(MEMBERS)
        metered[name] = [
            rng.choice(pair) for pair in zip(metered[name], draw_energy(rng), strict=True)
        ]
        bench.import_file({name: metered[name]})
        assert bench.bill_day(NEXT_PERIOD) == Verdict.ACCEPTED
        check_bills(bench, metered, metered, own_supplier)
        for name, shares in list_shares(bench).items():
            if shares == before[name]:
                assert len(bench.list_lines(name, NEXT_PERIOD)) == counts[name]
    bench.import_file(first, first_stated)
    bench.bill_day(NEXT_PERIOD)
    assert [bench.sum_period(name, NEXT_PERIOD) for name in MEMBERS] == [0] * len(MEMBERS)
    assert bench.system("fund") == fund_nano


def sum_daily(bench, name):
    lines = bench.lines[f"bill/{name}/{DAY}"] + bench.lines[f"credit/{name}/{DAY}"]
    return sum(line.amount_nano for line in lines)


@pytest.mark.parametrize("seed", range(20))
def test_slots_of_any_length_get_exactly_the_energy_of_the_file(seed):
    rng = Random(seed)
    energies = [rng.randrange(1_000) for _ in range(rng.choice([1, 24, 96, 288]))]
    length_s = rng.choice([60, 420, 900, 3_600])
    parts = [
        slot_wh(energies, 86_400, start_s, min(start_s + length_s, 86_400))
        for start_s in range(0, 86_400, length_s)
    ]
    assert sum(parts) == sum(energies)
    assert min(parts) >= 0
