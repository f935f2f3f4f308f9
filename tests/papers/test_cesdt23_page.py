"""`gridpact paper cesdt23`: its page, and that the manual matches its verdicts."""

import pytest
from tests.support.papers import check_page, check_verdicts
from tests.support.searches import search, sized

from gridpact.papers.cesdt23.paper import PAPER

SMALL_SWEEPS = {
    "community.study.VARIANTS": {"loads twice as large": {"load_factor": 2}},
}
"""The smaller sweeps with which the experiments run in CI."""


@pytest.fixture(scope="module")
def studies():
    """Run the experiments with fewer samples, which changes numbers but none of the verdicts."""
    with pytest.MonkeyPatch.context() as patch:
        for target, value in sized(SMALL_SWEEPS, {}).items():
            patch.setattr(f"gridpact.papers.cesdt23.{target}", value)
        return PAPER.run(seeds=1)


@search
def test_the_manual_gives_the_verdicts_of_the_experiments(studies):
    check_verdicts(PAPER, studies)


@search
def test_the_command_and_the_function_give_the_papers_figures(studies, tmp_path):
    figures = [f"figure {number}" for number in range(3, 11)]
    check_page(PAPER, studies, tmp_path, numbered=("table 1", "table 2", *figures))
