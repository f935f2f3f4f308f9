"""A run states how much of its gain may only be avoided feed-in at negative prices."""

import pytest
from tests.support.hourly_street import describe_street

import gridpact
from gridpact.simulation.runner.baseline import NEGATIVE_FEED_IN
from gridpact.simulation.study import summarize_run
from gridpact.simulation.study.run import run_study

HOMES = {
    "owner": {"load": lambda *_: 0.5, "pv": lambda _, hour: 2.5 * (8 <= hour < 16)},
    "neighbour": {"load": lambda *_: 1.0},
}


@pytest.mark.parametrize(("feed_in", "amounts"), [(-0.05, ["0.80"]), (0.05, [])])
def test_both_paths_state_the_cost_of_the_paired_run(tmp_path, feed_in, amounts):
    content = describe_street(tmp_path, HOMES, "auction", days=1) | {"days": 1}
    content["tariff"] = {"retail": 0.3, "feed_in": feed_in, "network_fee": 0.05}
    result = gridpact.run(content, engine="memory").result
    studies = (summarize_run(result), run_study(result.scenario))
    for texts in (result.remarks, *(study.warnings for study in studies)):
        assert [text.split()[2] for text in texts if NEGATIVE_FEED_IN in text] == amounts
