"""The limits and prices with which a settled slot is divided again."""

import pytest
from tests.support.ledger_harness import MARKET, SLOT, TARIFF
from tests.support.real_market import NEXT_PERIOD, RealBench

from gridpact.core.model import FeePayer
from gridpact.ledger.days.corrections import divide_slot
from gridpact.ledger.days.trading import NO_ENERGY, BillableEnergy, SlotPrice, TradedSlot
from gridpact.ledger.days.types import Membership, Participation, SetMembership
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement.remainder import price_remainder

MIDDLE = 180_000
ENERGIES = {"ada": BillableEnergy(9, 0, 9, 0, 0, 0), "sun": BillableEnergy(0, 9, 0, 9, 0, 0)}


def divide(price, sold_nano=0):
    records = dict.fromkeys(ENERGIES, TradedSlot(SLOT, *NO_ENERGY, 0, 0, 0, sold_nano))
    return divide_slot(records, ENERGIES, SlotPrice(SLOT, price, 0), TARIFF, FeePayer.BUYER)


def test_a_share_of_the_gain_without_energy_is_kept():
    assert divide(MIDDLE, sold_nano=70)["sun"].sold == (0, 70, 9, 9 * MIDDLE)


def test_a_slot_without_a_price_band_shares_nothing():
    assert [own.bought.total_wh + own.sold.total_wh for own in divide(None).values()] == [0, 0]


@pytest.mark.parametrize(("traded_nano", "price"), [(0, 80_000), (10**9, 280_000)])
def test_a_transfer_cannot_move_the_remainder_out_of_the_band(traded_nano, price):
    assert price_remainder((80_000, 280_000), 1_000, traded_nano, 1) == price


def test_an_allocation_never_exceeds_the_metered_energy():
    bench, metered = RealBench("ada", "sun"), {"ada": [-1_000], "sun": [5_000]}
    bench.import_file(metered, {"ada": [-3_000], "sun": [3_000]})
    bench.deliver(metered)
    assert bench.account("ada") == (-1_000 * MIDDLE, 0)


def test_without_a_file_the_lowest_factor_of_the_metering_points_applies():
    bench = RealBench("ada", "sun")
    points = [Participation(f"ada.{percent}", 0, 2**40, percent, 0) for percent in (20, 90)]
    bench.apply(Kind.MEMBERSHIP, SetMembership(MARKET, "ada", 0), Membership(points, [], []))
    bench.deliver({"ada": [-1_000], "sun": [5_000]})
    assert bench.account("ada") == (-200 * MIDDLE, 0)


def test_a_provisional_value_holds_back_only_its_own_slot():
    bench = RealBench("ada", "sun", slots=3)
    bench.deliver({"ada": [-1_000] * 3, "sun": [5_000] * 3})
    bench.import_file({"ada": [-1, -20, -300]}, provisional=[1])
    bench.bill_day()
    assert bench.account("ada") == (-1_301 * MIDDLE, 0)


def test_each_correction_posts_only_its_own_difference():
    bench = RealBench("ada", "sun")
    bench.deliver({"ada": [-1_000], "sun": [5_000]})
    for import_wh in (2_000, 500, 3_000):
        bench.import_file({"ada": [-import_wh]})
        bench.bill_day(NEXT_PERIOD)
        assert bench.account("ada") == (-import_wh * MIDDLE, 0)
