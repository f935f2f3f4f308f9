"""The prices of simulated members: the suggested one, scattered offers, and energy terms."""

import pytest
from tests.support.hourly_street import describe_street

import gridpact
from gridpact.markets.requests.simulated.side_prices import BuyingPrices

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


def run_with_energy_terms(folder, homes, weight_percent):
    content = describe_street(folder, homes, "requests", version=1)
    content["market"] |= {"offer_spread_permille": 0, "energy_weight_percent": weight_percent}
    return gridpact.run(content, engine="memory").trades


@pytest.mark.parametrize(
    ("surplus_kwh", "first_price"), [(3, 165_500), (1, MIDDLE), (0.25, 186_400)]
)
def test_a_seller_asks_less_the_more_surplus_it_has(surplus_kwh, first_price, tmp_path):
    """Half the band is 0.095, and the request of 1 kWh makes the ratios -0.5, 0 and 0.6."""
    homes = {"sun": {"load": lambda *_: 0, "pv": lambda *_: surplus_kwh}}
    trades = run_with_energy_terms(tmp_path, homes | {"ada": {"load": lambda *_: 1}}, 20)
    assert trades["price_micro_per_kwh"][0] == first_price


def test_scarce_energy_goes_to_the_buyer_with_the_larger_demand(tmp_path):
    """Both bid the same at the first gate, and again once their prices have reached the limit."""
    homes = {
        "sun": {"load": lambda *_: 0, "pv": lambda *_: 1},
        "ada": {"load": lambda *_: 1},
        "ben": {"load": lambda *_: 3},
    }

    def list_second_buyers(weight_percent):
        trades = run_with_energy_terms(tmp_path, homes, weight_percent)
        second = trades["start_utc"].unique().sort()[1]
        return set(trades.filter(start_utc=second)["buyer"])

    assert (list_second_buyers(20), list_second_buyers(0)) == ({"ben"}, {"ada", "ben"})


def test_buying_prices_rise_from_their_own_mean_up_to_the_band():
    band, prices = range(100_000, 300_001), BuyingPrices(weight_percent=20, recent_gates=1)
    assert prices.compute_price(band, 500) == 220_000
    prices.record_gate({0: (500, 220_000), 1: (500, 240_000)}, supplied_wh=1_000)
    assert [prices.compute_price(band, wh) for wh in (1_000, 3_000)] == [240_000, 245_000]
    assert prices.compute_price(range(100_000, 200_001), 1_000) == 200_000
