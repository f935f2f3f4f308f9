"""`gridpact paper xiong23`: its page, and that the manual matches its verdicts."""

from dataclasses import replace
from functools import partial

import pytest
from tests.support.papers import check_page, check_verdicts, judge, report_study
from tests.support.searches import search, sized

import gridpact
from gridpact.consensus.raft import Profile, Timing, raft
from gridpact.papers.claims import (
    Verdict,
)
from gridpact.papers.loop_runs import load_seeds, run_loop
from gridpact.papers.page import Study
from gridpact.papers.xiong23 import weighted_raft
from gridpact.papers.xiong23.consensus import study as consensus
from gridpact.papers.xiong23.consensus.elections import ELECTIONS, elect, sweep_point, winners
from gridpact.papers.xiong23.consensus.market import NAMES
from gridpact.papers.xiong23.contracts import incentives
from gridpact.papers.xiong23.contracts.season import simulate_season
from gridpact.papers.xiong23.paper import PAPER


def load_short_runs(name, seeds):
    return [replace(scenario, days=sized(20, 200)) for scenario in load_seeds(name, seeds)]


@pytest.fixture(scope="module")
def studies():
    """Run the experiments with fewer samples, which changes numbers but none of the verdicts."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(weighted_raft, "load_seeds", load_short_runs)
        patch.setattr(
            incentives,
            "simulate_season",
            sized(partial(simulate_season, rounds=10), simulate_season),
        )
        return PAPER.run(seeds=2)


@search
def test_the_manual_gives_the_verdicts_of_the_experiments(studies):
    check_verdicts(PAPER, studies)


@search
def test_the_command_and_the_function_give_the_papers_figures(studies, tmp_path):
    numbered = [*(f"figure {n}" for n in range(1, 11)), *(f"table {n}" for n in range(1, 8))]
    check_page(PAPER, studies, tmp_path, numbered)


@search
def test_the_headline_saving_vanishes_without_participation_points(studies):
    results = studies["closed loop"].numbers
    (control,) = results["without_participation"]
    assert results["runs"][0].measure_saving() > control.measure_saving() + 0.02


def test_the_headline_saving_is_that_of_a_run_with_the_same_seed():
    (scenario,) = load_seeds("xiong23", 1)
    scenario = replace(scenario, days=4)
    times = weighted_raft.CommitTimes.from_run(run_loop(scenario))
    expected = gridpact.run(scenario).result.consensus.saving_percent
    assert 100 * times.measure_saving() == pytest.approx(expected)


@search
def test_the_report_on_weighted_raft(studies, tmp_path, monkeypatch):
    monkeypatch.setattr(consensus, "SWEEP_MS", (1,))
    monkeypatch.setattr(consensus, "WANTED", (1.0,))
    monkeypatch.setattr(consensus, "sweep_point", sized(partial(sweep_point, seeds=1), sweep_point))
    monkeypatch.setattr(consensus, "run_elections_and_scores", lambda: studies["elections"])
    result, study, plots = report_study(consensus.run_study(seeds=2), tmp_path, "--seeds", 2)
    assert "theirs  146 / 24 / 30" in result.out
    assert "13 replies, 18 votes" in result.out
    assert (len(study["claims"]), plots) == (7, 8)
    published = {"146 / 24 / 30", "about equal"}
    assert {claim["theirs"] for claim in study["claims"]} == {*published, "not given"}
    assert [attack["harm"] for attack in study["lies"]].count(False) == 3


@pytest.mark.parametrize(
    ("key", "verdict"),
    [("winners_plain", Verdict.UNKNOWN), ("winners_plain_hardened", Verdict.SHAPE)],
)
def test_only_the_papers_elections_decide_whether_they_are_even(
    studies: dict[str, Study], key: str, verdict: Verdict
) -> None:
    study = studies["elections"]
    changed = replace(study, numbers={**study.numbers, key: dict.fromkeys(NAMES, 1)})
    assert judge(PAPER, {"elections": changed}, "plain Raft elects") == verdict


def test_plain_raft_is_uneven_on_some_slower_networks() -> None:
    rules, weights = raft(Profile.PAPER, Timing(one_way_ms=25)), dict.fromkeys(NAMES, 1)
    won = winners([elect(weights, rules, 1000 + k, (5_000, 25_000), 1) for k in range(ELECTIONS)])
    assert sum(won.values()) == ELECTIONS
    results = {f"winners_{kind}": won for kind in ("plain", "plain_hardened", "weighted")}
    study = Study("elections", "", "", [], results)
    assert judge(PAPER, {"elections": study}, "plain Raft elects") == Verdict.UNKNOWN
