"""Uniform-price clearing of books that can be checked by hand."""

import pytest

from gridpact.core.model import TieRule
from gridpact.ledger.orderbook.orders import Orders
from gridpact.ledger.orderbook.uniform_price import match

Side = list[tuple[int, int]]
"""Pairs of price and Wh."""


def orders(side: Side) -> Orders:
    return Orders.of(price_micro_per_kwh=[p for p, _ in side], energy_wh=[wh for _, wh in side])


@pytest.mark.parametrize("tie", TieRule)
@pytest.mark.parametrize(
    ("offers", "bids", "price"),
    [
        ([(50, 10)], [(60, 10)], 55),  # no other orders: the midpoint
        ([(50, 20)], [(60, 10)], 50),  # the offer is filled in part
        ([(50, 10)], [(60, 20)], 60),  # the bid is filled in part
        ([(50, 10), (54, 5)], [(60, 10)], 52),  # 50..54: above it the second offer would sell
        ([(50, 10)], [(60, 10), (58, 5)], 59),  # 58..60: below it the second bid would buy
        ([(50, 10), (56, 5)], [(60, 10), (52, 5)], 54),  # 52..56
        ([(50, 10), (70, 5)], [(60, 10), (40, 5)], 55),  # too far off to matter
        ([(30, 5), (50, 5)], [(90, 5), (61, 5)], 55),  # 50..61, rounded down
        ([(50, 10)], [(50, 10)], 50),
    ],
)
def test_price_where_the_curves_intersect(
    offers: Side, bids: Side, price: int, tie: TieRule
) -> None:
    trades = match(orders(bids), orders(offers), tie).trades
    assert set(trades.price_sum_micro_per_kwh.tolist()) == {2 * price}


def test_money_does_not_depend_on_the_pairing() -> None:
    """One bid of 9 Wh against one offer, and against nine of 1 Wh: 9 Wh at 55 both times."""
    bids = orders([(61, 9)])
    for offers in ([(50, 9)], [(50, 1)] * 9):
        trades = match(bids, orders(offers), TieRule.TIME).trades
        assert trades.payment_nano.sum() == trades.income_nano.sum() == 9 * 55
