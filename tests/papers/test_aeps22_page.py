"""`gridpact paper aeps22`: its page, and that the manual matches its verdicts."""

from dataclasses import replace

import pytest
from tests.support.papers import check_page, check_verdicts, judge, report_study
from tests.support.searches import search, sized

from gridpact.papers.aeps22.paper import PAPER
from gridpact.papers.claims import (
    Verdict,
)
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
    check_page(PAPER, studies, tmp_path, numbered=())


@search
def test_the_report_on_sdbft(studies, tmp_path):
    result, study, plots = report_study(studies["byzantine"], tmp_path)
    assert "theirs  two of three signatures are enough" in result.out
    assert {block["delegates"] for block in study["blocks"]} >= {3, 100}
    assert all(block["messages"] == block["formula"] for block in study["blocks"])
    assert (len(study["lies"]), plots) == (11, 3)


@search
def test_the_report_on_microgrids(studies, tmp_path):
    result, study, plots = report_study(studies["microgrids"], tmp_path, "--json")
    assert result.json["claims"] == study["claims"]
    assert (study["numbers"]["seeds"], plots) == (MICROGRID_SEEDS, 8)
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
