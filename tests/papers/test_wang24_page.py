"""`gridpact paper wang24`: its page, and that the manual matches its verdicts."""

import pytest
from tests.support.papers import check_page, check_verdicts
from tests.support.searches import search, sized

from gridpact.papers.wang24.paper import PAPER

SMALL_SWEEPS = {
    "auction.study.MARKUPS": (0.0, 1.0),
    "delegates.study.BANS": (6,),
}
"""The smaller sweeps with which the experiments run in CI."""


@pytest.fixture(scope="module")
def studies():
    """Run the experiments with fewer samples, which changes numbers but none of the verdicts."""
    with pytest.MonkeyPatch.context() as patch:
        for target, value in sized(SMALL_SWEEPS, {}).items():
            patch.setattr(f"gridpact.papers.wang24.{target}", value)
        return PAPER.run(seeds=20)


@search
def test_the_manual_gives_the_verdicts_of_the_experiments(studies):
    check_verdicts(PAPER, studies)


@search
def test_the_command_and_the_function_give_the_papers_figures(studies, tmp_path):
    check_page(PAPER, studies, tmp_path, numbered=())
