"""A batch has the effect of its orders sent one by one, or none at all."""

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import LENGTH_S, MARKET, SLOT, UNIT, Bench

from gridpact.core.model import Phase, Side, Verdict
from gridpact.ledger.rules.transactions import BATCH_ORDERS_MAX, Kind, OrderPayload, PlaceOrder

STARTS = [SLOT + index * LENGTH_S for index in range(3)]
BID = OrderPayload(Side.BID, 200_000, 1_500, 250_000, 42)
ORDERS = [BID, OrderPayload(Side.OFFER, 200_000, 700, 150_000, 7), replace(BID, energy_wh=9)]


def open_bench(slots=3):
    bench = Bench()
    bench.join("ann", deposit_nano=10 * UNIT)
    bench.open(slots=slots)
    return bench


def test_batch_equals_single_orders_except_for_their_nonces():
    batched, single = open_bench(), open_bench()
    batched.accept(batched.order_batch("ann", STARTS, ORDERS))
    for start_s, order in zip(STARTS, ORDERS, strict=True):
        single.accept(single.write("ann", Kind.ORDER, PlaceOrder(MARKET, start_s), order))
        (expected,) = single.orders("ann", start_s)
        assert batched.orders("ann", start_s) == [replace(expected, nonce=1)]
    assert batched.account("ann") == single.account("ann")


def test_each_order_is_cancelled_by_itself():
    bench = open_bench()
    bench.accept(bench.order_batch("ann", STARTS, ORDERS), bench.cancel("ann", 1, slot_s=STARTS[1]))
    assert [len(bench.orders("ann", start_s)) for start_s in STARTS] == [1, 0, 1]
    bench.accept(*(bench.cancel("ann", 1, slot_s=start_s) for start_s in STARTS[::2]))
    assert bench.account("ann") == (10 * UNIT, 0)


@pytest.mark.parametrize(
    ("starts", "orders", "verdict"),
    [
        (STARTS, ORDERS[:2], Verdict.RANGE_WRONG),
        (STARTS[::-1], ORDERS, Verdict.RANGE_WRONG),
        ([SLOT, SLOT], [BID, BID], Verdict.RANGE_WRONG),
        ([SLOT, SLOT + 1], [BID, BID], Verdict.UNKNOWN_SLOT),
        (STARTS, [BID, BID, replace(BID, price_micro_per_kwh=1)], Verdict.PRICE_OUT_OF_BAND),
        (STARTS, [replace(BID, energy_wh=15_000)] * 3, Verdict.INSUFFICIENT_FUNDS),
    ],
)
def test_rejected_batch_places_nothing(starts, orders, verdict):
    bench = open_bench()
    bench.refuse(bench.order_batch("ann", starts, orders), verdict)


def test_closed_slot_after_an_open_one_is_rejected():
    bench = open_bench()
    bench.walk(Phase.CLOSED, first_s=STARTS[1])
    bench.refuse(bench.order_batch("ann", STARTS, ORDERS), Verdict.GATE_CLOSED)


def test_largest_batch_fits_the_default_limits():
    bench = open_bench(BATCH_ORDERS_MAX)
    starts = [SLOT + index * LENGTH_S for index in range(BATCH_ORDERS_MAX)]
    bench.accept(bench.order_batch("ann", starts, [ORDERS[2]] * len(starts)))
