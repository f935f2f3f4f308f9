"""`gridpact paper aeps22`: its page, and that the manual matches its verdicts."""

from dataclasses import replace
from functools import partial

import pytest
from tests.support.papers import check_page, check_verdicts, judge, report_study
from tests.support.searches import search, sized

from gridpact.markets.microgrid.io.days import standin_window
from gridpact.papers.aeps22.byzantine.study import add_attacks
from gridpact.papers.aeps22.microgrids import study as microgrids
from gridpact.papers.aeps22.microgrids.penalties import GROWING
from gridpact.papers.aeps22.paper import PAPER
from gridpact.papers.claims import Verdict
from gridpact.papers.page import Study

MICROGRID_SEEDS = sized(2, 3)
SMALL_SWEEPS = {
    "byzantine.study.SIZES": (3, 4, 10, 100),
}
"""The smaller sweeps with which the experiments run in CI."""


@pytest.fixture(scope="module")
def studies():
    """Run the experiments with fewer samples, which changes numbers but none of the verdicts."""
    with pytest.MonkeyPatch.context() as patch:
        for target, value in sized(SMALL_SWEEPS, {}).items():
            patch.setattr(f"gridpact.papers.aeps22.{target}", value)
        return PAPER.run(seeds=MICROGRID_SEEDS)


@search
def test_the_manual_gives_the_verdicts_of_the_experiments(studies):
    check_verdicts(PAPER, studies)


@search
def test_the_command_and_the_function_give_the_papers_figures(studies, tmp_path):
    numbered = [f"table {number}" for number in (1, 2, 3)]
    numbered += [f"figure {number}" for number in (3, 4, 5, "b1", "c1")]
    check_page(PAPER, studies, tmp_path, numbered)


def test_the_sellers_have_a_surplus_as_the_caption_says():
    bids = standin_window().bids
    assert [sum(bid.renewable_wh) > sum(bid.load_wh) for bid in bids] == [False, True, True, False]


def test_the_headline_on_faults_changes_without_quorum_timeouts_and_checks(studies):
    study = studies["byzantine"]
    switched_off = replace(study, numbers={"rounds": study.numbers["controls"]})
    assert PAPER.headlines(studies)[-1].ours == "in 5 of 5 cases"
    assert PAPER.headlines(studies | {"byzantine": switched_off})[-1].ours == "in 0 of 3 cases"


@search
def test_the_report_on_sdbft(studies, tmp_path):
    result, study, plots = report_study(add_attacks(studies["byzantine"]), tmp_path)
    assert "no delegate can alter a result" in result.out
    assert "One faulty delegate out of three" in result.out
    assert {block["delegates"] for block in study["blocks"]} >= {3, 100}
    assert all(block["messages"] == block["formula"] for block in study["blocks"])
    assert (len(study["lies"]), plots) == (11, 4)


@search
def test_the_report_on_microgrids(tmp_path, monkeypatch):
    monkeypatch.setattr(microgrids, "compare", partial(microgrids.compare, models=[GROWING]))
    result, study, plots = report_study(microgrids.run_study(seeds=2), tmp_path, "--json")
    assert result.json["claims"] == study["claims"]
    assert (study["numbers"]["seeds"], plots) == (2, 6)
    assert all(set(claim) == {"name", "theirs", "ours", "gap"} for claim in study["claims"])


@pytest.mark.parametrize(
    ("profile", "verdict"), [("paper", Verdict.NOT), ("hardened", Verdict.BY_CONSTRUCTION)]
)
def test_only_the_profile_paper_decides_a_verdict(
    studies: dict[str, Study], profile: str, verdict: Verdict
) -> None:
    study = studies["byzantine"]
    rounds = [
        result | {"right": False} if result["profile"] == profile else result
        for result in study.numbers["rounds"]
    ]
    changed = replace(study, numbers={**study.numbers, "rounds": rounds})
    assert judge(PAPER, {"byzantine": changed}, "a crashed leader is replaced") == verdict
