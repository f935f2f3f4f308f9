"""Homes in `sharing` know no more than those in an auction."""

from datetime import timedelta

import pytest
from tests.support.hourly_street import START, describe_street

import gridpact
from gridpact.core.errors import InputError


def test_the_auction_adds_nothing_under_one_tariff():
    auction, sharing = (
        gridpact.run(market=market, engine="memory").members["difference_nano"].sum()
        for market in ("auction", "sharing")
    )
    assert abs(auction - sharing) < 10**7


def describe_first_days(folder, market, late_kwh):
    """Return two days without history, whose last evening the homes cannot know at its noon."""
    homes = {
        "owner": {
            "load": lambda day, hour: late_kwh if (day, hour) == (1, 22) else 0.2,
            "pv": lambda _, hour: 1.0 * (8 <= hour < 16),
        },
        "neighbour": {"load": lambda *_: 1.0},
    }
    content = describe_street(folder, homes, market) | {"first_day": START.date(), "days": 2}
    content["participant"][0]["battery"] = {"capacity_wh": 10_000, "charge_w": 3000}
    return content


@pytest.mark.parametrize("market", ["sharing", "microgrid"])
@pytest.mark.parametrize("forecast", ["backtested", "seasonal_naive", "learned"])
def test_without_history_no_home_knows_the_future(tmp_path, market, forecast):
    energies = []
    for late_kwh in (0.2, 3.0):
        content = describe_first_days(tmp_path, market, late_kwh)
        content["agents"] = {"forecast": forecast}
        slots = gridpact.run(content, engine="memory").slots
        energies.append(slots.select("metered_net_wh", "net_without_market_wh").rows()[:46])
    assert energies[0] == energies[1]


def test_slots_that_allow_no_forecast_need_a_history(tmp_path):
    content = describe_first_days(tmp_path, "sharing", 0.2) | {"slot_length_s": 7200}
    with pytest.raises(InputError, match=str(START.date() + timedelta(7))):
        gridpact.run(content | {"days": 1}, engine="memory")
