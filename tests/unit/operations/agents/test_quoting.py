"""The prices of a member's order: default quotes, limits and quotes of its own."""

from random import Random

import pytest

from gridpact.apps.meter.orders import StandingLimits
from gridpact.core.model import FeePayer, Settlement, Side, SlotTariff
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.markets.order_book.ledger.terms import Terms
from gridpact.operations.agents.instructions import BookInstructions
from gridpact.operations.agents.quoting import price_order
from gridpact.operations.agents.scarcity import (
    BALANCED,
    UNSHARED,
    Coverage,
    PublicSum,
    estimate_coverage,
)

TARIFF = SlotTariff(320_000, 80_000, 40_000, "here", "2026-06-01")
USUAL = Coverage(covered_permille=400, sold_permille=700)


@pytest.mark.parametrize(
    ("given", "coverage", "bid", "offer"),
    [
        ({}, USUAL, (24, 24), (15, 15)),
        ({}, BALANCED, (18, 18), (18, 18)),
        ({}, UNSHARED, (28, 28), (8, 8)),
        ({"buy_below": 26, "sell_above": 9}, USUAL, (24, 24), (15, 15)),
        ({"buy_below": 20, "sell_above": 19}, USUAL, (20, 20), (19, 19)),
        ({"buy_quote": 10, "sell_quote": 25}, USUAL, (10, 24), (25, 15)),
        ({"buy_quote": 99, "sell_quote": 0}, USUAL, (28, 28), (8, 8)),
        ({"buy_quote": 10, "buy_below": 26}, USUAL, (10, 26), (15, 15)),
        ({"sell_quote": 10, "sell_above": 12}, USUAL, (24, 24), (12, 12)),
    ],
)
def test_quote_and_limit_in_cents(given, coverage, bid, offer):
    for side, cents in ((Side.BID, bid), (Side.OFFER, offer)):
        prices = price_order(BookInstructions(**given), FeePayer.BUYER, side, TARIFF, coverage)
        assert tuple(price / 10_000 for price in prices) == cents


def test_every_order_is_within_the_band_and_the_members_limit():
    rng = Random(1)
    for _ in range(2000):
        tariff = SlotTariff(
            rng.randint(150_000, 400_000), rng.randint(-400_000, 90_000), 40_001, "here", "day"
        )
        keys = rng.sample(["buy_quote", "buy_below", "sell_quote", "sell_above"], rng.randint(0, 4))
        cents = {key: rng.randint(0, 40) for key in keys}
        payer, coverage = rng.choice(list(FeePayer)), Coverage(*rng.choices(range(1001), k=2))
        given, band = BookInstructions(**cents), Terms(Settlement.METERED, payer).band(tariff)
        bid, offer = (
            price_order(given, payer, s, tariff, coverage) for s in (Side.BID, Side.OFFER)
        )
        assert all(price in band for price in (*(bid or ()), *(offer or ())))
        assert not bid or 0 <= bid[0] <= bid[1] <= cents.get("buy_below", 40) * 10_000
        assert not offer or offer[0] >= offer[1] >= cents.get("sell_above", 0) * 10_000
        assert cents or bid[0] >= offer[0]


@pytest.mark.parametrize(
    ("retail", "feed_in", "bid", "offer"),
    [(26, 12, 20.4, 16.2), (34, 4, 25.2, 13.8), (60, -40, 28, 8), (19, 25, 15, 25)],
)
def test_a_default_quote_starts_from_the_own_supplier(retail, feed_in, bid, offer):
    own = SlotTariff(retail * 10_000, feed_in * 10_000, 40_000, "here", "2026-06-01")
    for side, cents in ((Side.BID, bid), (Side.OFFER, offer)):
        prices = price_order(BookInstructions(), FeePayer.BUYER, side, TARIFF, USUAL, own)
        assert [price / 10_000 for price in prices] == [cents, cents]


def test_no_order_can_end_worse_than_the_own_supplier():
    rng = Random(1)
    for _ in range(2000):
        own = SlotTariff(rng.randint(0, 500_000), rng.randint(0, 400_000), 40_000, "here", "day")
        keys = rng.sample(["buy_quote", "buy_below", "sell_quote", "sell_above"], rng.randint(0, 4))
        given = BookInstructions(**{key: rng.randint(0, 40) for key in keys})
        payer, coverage = rng.choice(list(FeePayer)), Coverage(*rng.choices(range(1001), k=2))
        bid, offer = (
            price_order(given, payer, side, TARIFF, coverage, own) or ()
            for side in (Side.BID, Side.OFFER)
        )
        band = Terms(Settlement.METERED, payer).band(TARIFF)
        own_lowest, own_highest = price_limits(payer, own)
        assert all(price in band and price <= own_highest for price in bid)
        assert all(price in band and price >= own_lowest for price in offer)


def test_coverage_pools_a_time_of_day_and_skips_withheld_sums():
    past = [
        PublicSum(0, 900, 300, 100, 100),
        PublicSum(87_300, 88_200, 100, 700, 100),
        PublicSum(1800, 2700, 5000, 0, 0),
        PublicSum(3600, 4500, 5000, 10, 0),
    ]
    assert estimate_coverage(past, [864_000, 867_600], 3600) == {864_000: Coverage(500, 250)}
    assert estimate_coverage(past, [864_600], 300) == {864_600: Coverage(333, 1000)}


def test_a_meters_quote_keeps_the_stored_limits_and_switches_its_side_on():
    assert StandingLimits("key", sell_quote=15).as_instructions() == {"sell_quote": 15}
    assert StandingLimits("key", buy_below=20, sell_quote=15).as_instructions()["sell"]
