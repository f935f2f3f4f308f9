"""Homes in `sharing` know no more than those in an auction."""

import gridpact


def test_the_auction_adds_nothing_under_one_tariff():
    auction, sharing = (
        gridpact.run(market=market, engine="memory").members["difference_nano"].sum()
        for market in ("auction", "sharing")
    )
    assert abs(auction - sharing) < 10**7
