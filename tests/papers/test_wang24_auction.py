"""Claims of [WANG24], section 4.1, about the gains of sellers and buyers in the auction.

The paper publishes one day's averages, +16.7 % for sellers and -7.6 % for buyers, and no data. Both
follow from three numbers that it does not print: the mean price p, the share of generation that is
traded, Q/S, and the share of load, Q/B. Here the identity is checked on one day, whose energies are
fitted to the published gains and so are no evidence for them.
"""

from fractions import Fraction

import pytest

from gridpact.core.model import TieRule
from gridpact.core.units import money_nano, split_half_unit
from gridpact.ledger.orderbook.matching import Matching
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.auction.matching import match

FEED_IN, RETAIL = 450_000, 670_000
"""0.45 and 0.67 yuan per kWh, in micro."""
MIDPOINT = 560_000

GENERATION_WH = (120_000, 93_000, 140_000, 110_000)
"""Four sellers at noon, 463 kWh."""
NOON_LOAD_WH = (100_000, 96_229, 120_000)
"""Three buyers at noon, 316.229 kWh = 0.683 x 463 kWh."""
EVENING_LOAD_WH = (121_000, 119_771, 126_000)
"""Load of the same buyers without sun, 366.771 kWh. The total is 683 kWh, 46.3 % at noon."""


def side(price: int, energy_wh: tuple[int, ...]) -> Orders:
    return Orders.of(price_micro_per_kwh=[price] * len(energy_wh), energy_wh=energy_wh)


def seller_gain(price: Fraction, traded_share: Fraction) -> Fraction:
    return (price - FEED_IN) * traded_share / FEED_IN


def buyer_gain(price: Fraction, traded_share: Fraction) -> Fraction:
    return (RETAIL - price) * traded_share / RETAIL


@pytest.fixture(params=TieRule)
def day(request: pytest.FixtureRequest) -> tuple[Matching, Matching]:
    """Noon and evening of three buyers and four sellers that quote the grid's prices."""
    nobody = side(FEED_IN, ())
    return (
        match(side(RETAIL, NOON_LOAD_WH), side(FEED_IN, GENERATION_WH), request.param),
        match(side(RETAIL, EVENING_LOAD_WH), nobody, request.param),
    )


def test_gains_follow_from_price_and_traded_shares(day: tuple[Matching, Matching]) -> None:
    """The gains are measured against selling to and buying from the grid.

    Three buyers, four sellers, 0.45 and 0.67 yuan per kWh. Source: section 4.1.
    """
    earned = paid = traded_wh = 0
    for result in day:
        trades = result.trades
        for price_sum, energy in zip(
            trades.price_sum_micro_per_kwh.tolist(), trades.energy_wh.tolist(), strict=True
        ):
            buyer_pays, seller_gets, _ = split_half_unit(price_sum, energy)
            paid += buyer_pays
            earned += seller_gets
            traded_wh += energy
        earned += money_nano(FEED_IN, sum(result.remaining_offer_wh.tolist()))
        paid += money_nano(RETAIL, sum(result.remaining_bid_wh.tolist()))
    generation, load = sum(GENERATION_WH), sum(NOON_LOAD_WH + EVENING_LOAD_WH)
    assert (traded_wh, generation, load) == (316_229, 463_000, 683_000)
    grid_earned, grid_paid = money_nano(FEED_IN, generation), money_nano(RETAIL, load)
    more, less = Fraction(earned, grid_earned) - 1, 1 - Fraction(paid, grid_paid)
    assert more == seller_gain(Fraction(MIDPOINT), Fraction(traded_wh, generation))
    assert less == buyer_gain(Fraction(MIDPOINT), Fraction(traded_wh, load))


def test_each_pair_trades_at_the_midpoint(day: tuple[Matching, Matching]) -> None:
    """The price is (Ps + Pb) / 2, and Pa is the mean of all prices. Source: section 3.2.2, 2)."""
    noon, evening = day
    assert set(noon.trades.price_sum_micro_per_kwh.tolist()) == {FEED_IN + RETAIL}
    assert noon.reference_price_micro_per_kwh == MIDPOINT
    assert len(evening.trades) == 0
    assert evening.reference_price_micro_per_kwh is None


def test_volume_is_the_smaller_of_both_heads_and_the_rest_goes_on() -> None:
    """ "Vmin between Vs and Vb", then the satisfied leaves. Source: section 3.2.2, 2)."""
    result = match(
        Orders.of(price_micro_per_kwh=[600_000, 650_000], energy_wh=[30, 20]),
        Orders.of(price_micro_per_kwh=[500_000, 470_000], energy_wh=[40, 15]),
        TieRule.TIME,
    )
    trades = result.trades
    assert list(
        zip(trades.offer.tolist(), trades.bid.tolist(), trades.energy_wh.tolist(), strict=True)
    ) == [
        (1, 1, 15),  # the lowest offer, 15 Wh, meets the highest bid, 20 Wh
        (0, 1, 5),  # the remainder of that bid
        (0, 0, 30),
    ]
    assert result.remaining_offer_wh.tolist() == [5, 0]
