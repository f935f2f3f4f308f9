"""Simulated sellers offer at the suggested price, unless their scenario makes offers scatter."""

import pytest
from tests.support.hourly_street import describe_street

import gridpact

MIDDLE = 175_000


@pytest.mark.parametrize(
    ("version", "keys", "scatters"),
    [
        (2, {}, False),
        (2, {"offer_spread_permille": 50}, True),
        (1, {}, True),
        (1, {"offer_spread_permille": 0}, False),
    ],
)
def test_price_in_a_surplus_falls_only_if_offers_scatter(version, keys, scatters, tmp_path):
    homes = {f"sun{n}": {"load": lambda *_: 0, "pv": lambda *_: 1} for n in range(4)}
    content = describe_street(
        tmp_path, homes | {"ada": {"load": lambda *_: 1}}, "requests", version
    )
    content["market"] |= keys
    trades = gridpact.run(content, engine="memory").trades.to_dicts()
    prices = [trade["price_micro_per_kwh"] for trade in trades]
    assert prices[-1] < MIDDLE if scatters else set(prices) == {MIDDLE}
