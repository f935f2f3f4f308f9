"""`gridpact paper sun23`: its page, and that the manual matches its verdicts."""

from dataclasses import replace

import pytest
from tests.support.papers import check_page, check_verdicts, judge
from tests.support.searches import search

from gridpact.papers.claims import (
    Verdict,
)
from gridpact.papers.sun23.chains import study as chains
from gridpact.papers.sun23.paper import PAPER
from gridpact.papers.sun23.tracing import study as tracing


@pytest.fixture(scope="module")
def studies():
    """Run the experiments with fewer samples, which changes numbers but none of the verdicts."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(chains, "COMMUNITIES", (1, 16))
        return PAPER.run(seeds=2)


@search
def test_the_manual_gives_the_verdicts_of_the_experiments(studies):
    check_verdicts(PAPER, studies)


@search
def test_the_command_and_the_function_give_the_papers_figures(studies, tmp_path):
    check_page(PAPER, studies, tmp_path, numbered=())


@pytest.mark.parametrize("kind", ["both are honest", "both give zeros"])
def test_one_misjudged_answer_leaves_the_comparison_of_providers_untested(kind: str) -> None:
    study = tracing.run_study()
    assert judge(PAPER, {"tracing": study}, "two providers") == Verdict.SHAPE
    told = study.numbers["told"]
    told[kind] = replace(told[kind], double=not told[kind].double)
    assert judge(PAPER, {"tracing": study}, "two providers") == Verdict.UNKNOWN
