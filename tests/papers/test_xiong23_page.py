"""`gridpact paper xiong23`: its page, and that the manual matches its verdicts."""

from dataclasses import replace
from functools import partial

import pytest
from tests.support.papers import check_page, check_verdicts, judge, report_study
from tests.support.searches import search, sized

from gridpact.consensus.raft import Profile, Timing, raft
from gridpact.papers.claims import (
    Verdict,
)
from gridpact.papers.page import Study
from gridpact.papers.xiong23.consensus import study as consensus
from gridpact.papers.xiong23.consensus.elections import ELECTIONS, elect, sweep_point, winners
from gridpact.papers.xiong23.consensus.market import NAMES
from gridpact.papers.xiong23.contracts.season import simulate_season
from gridpact.papers.xiong23.paper import PAPER

SMALL_SWEEPS = {
    "consensus.study.sweep_point": partial(sweep_point, seeds=1),
    "contracts.incentives.simulate_season": partial(simulate_season, rounds=10),
}
"""The smaller sweeps with which the experiments run in CI."""


@pytest.fixture(scope="module")
def studies():
    """Run the experiments with fewer samples, which changes numbers but none of the verdicts."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(consensus, "SWEEP_MS", (1,))
        patch.setattr(consensus, "WANTED", (1.0,))
        for target, value in sized(SMALL_SWEEPS, {}).items():
            patch.setattr(f"gridpact.papers.xiong23.{target}", value)
        return PAPER.run(seeds=2)


@search
def test_the_manual_gives_the_verdicts_of_the_experiments(studies):
    check_verdicts(PAPER, studies)


@search
def test_the_command_and_the_function_give_the_papers_figures(studies, tmp_path):
    check_page(PAPER, studies, tmp_path, numbered=())


@search
def test_the_report_on_weighted_raft(studies, tmp_path):
    result, study, plots = report_study(studies["consensus"], tmp_path, "--seeds", 2)
    assert "theirs  146 / 24 / 30" in result.out
    assert (len(study["claims"]) > 20, plots) == (True, 11)
    printed = {"146 / 24 / 30", "about equal", "about 9 %"}
    assert {claim["theirs"] for claim in study["claims"]} == {
        *printed,
        "not given",
        "not in our copy",
    }
    assert [attack["harm"] for attack in study["lies"]].count(False) == 3


@pytest.mark.parametrize(
    ("key", "verdict"),
    [("winners_plain", Verdict.UNKNOWN), ("winners_plain_hardened", Verdict.SHAPE)],
)
def test_only_the_papers_elections_decide_whether_they_are_even(
    studies: dict[str, Study], key: str, verdict: Verdict
) -> None:
    study = studies["consensus"]
    results = study.numbers["numbers"]
    changed = replace(study, numbers={"numbers": results | {key: dict.fromkeys(results[key], 1)}})
    assert judge(PAPER, {"consensus": changed}, "plain Raft elects") == verdict


def test_plain_raft_is_uneven_on_some_slower_networks() -> None:
    rules, weights = raft(Profile.PAPER, Timing(one_way_ms=25)), dict.fromkeys(NAMES, 1)
    won = winners([elect(weights, rules, 1000 + k, (5_000, 25_000), 1) for k in range(ELECTIONS)])
    assert sum(won.values()) == ELECTIONS
    results = {f"winners_{kind}": won for kind in ("plain", "plain_hardened", "weighted")}
    study = Study("consensus", "", "", [], {"numbers": results})
    assert judge(PAPER, {"consensus": study}, "plain Raft elects") == Verdict.UNKNOWN
