"""Trades of plug-in markets are accepted only if they respect the orders."""

from dataclasses import replace

import pytest

from gridpact.core.errors import InputError
from gridpact.core.model import TieRule
from gridpact.ledger.orderbook.matching import match_quotes
from gridpact.ledger.orderbook.orders import Orders
from gridpact.markets.plugin import matching

BIDS = Orders.of(price_micro_per_kwh=[600_000], energy_wh=[2_000])
OFFERS = Orders.of(price_micro_per_kwh=[500_000], energy_wh=[1_500])


@pytest.mark.parametrize(
    ("name", "price_sum", "energy_wh", "words"),
    [
        ("at-the-bid", 1_200_000, 1_500, ""),
        ("at-the-offer", 1_000_000, 1_500, ""),
        ("above-the-bid", 1_200_001, 1_500, "not between the two quotes"),
        ("below-the-offer", 999_999, 1_500, "not between the two quotes"),
        ("too-much", 1_100_000, 1_501, "does not match the orders"),
        ("nothing", 1_100_000, 0, "with zero energy"),
    ],
)
def test_trades_that_violate_an_order_are_rejected(monkeypatch, name, price_sum, energy_wh, words):
    def match(bids, offers, tie):
        result = match_quotes(bids, offers, tie)
        trades = replace(
            result.trades,
            price_sum_micro_per_kwh=result.trades.price_sum_micro_per_kwh * 0 + price_sum,
            energy_wh=result.trades.energy_wh * 0 + energy_wh,
        )
        return replace(result, trades=trades)

    monkeypatch.setattr(matching, "list_plugins", lambda _: {name: "theirs:match"})
    monkeypatch.setattr(matching, "load", lambda _: match)
    checked = getattr(matching, name)
    if words:
        with pytest.raises(InputError, match=f"market {name}: theirs:match .*{words}"):
            checked(BIDS, OFFERS, TieRule.PRO_RATA)
    else:
        assert checked(BIDS, OFFERS, TieRule.PRO_RATA).trades.energy_wh.tolist() == [1_500]
