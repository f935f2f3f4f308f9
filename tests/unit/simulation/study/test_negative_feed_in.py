"""At a negative feed-in price, plants run in both runs, so only shared energy gains."""

import pytest
from tests.support.hourly_street import describe_street

import gridpact
from gridpact.simulation.study import summarize_run
from gridpact.simulation.study.run import run_study

HOMES = {
    "owner": {"load": lambda *_: 0.5, "pv": lambda _, hour: 2.5 * (8 <= hour < 16)},
    "neighbour": {"load": lambda *_: 1.0},
}


@pytest.mark.parametrize("feed_in", [-0.05, 0.05])
def test_each_shared_kwh_gains_the_price_band(tmp_path, feed_in):
    content = describe_street(tmp_path, HOMES, "auction", days=1) | {"days": 1}
    content["tariff"] = {"retail": 0.3, "feed_in": feed_in, "network_fee": 0.05}
    result = gridpact.run(content, engine="memory").result
    assert not result.remarks
    for study in (summarize_run(result), run_study(result.scenario)):
        assert not study.warnings
        gain_nano = sum(account.difference_nano for account in study.accounts)
        assert gain_nano == round(8 * (0.3 - 0.05 - feed_in) * 10**9)
