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
    check_page(PAPER, studies, tmp_path, numbered=("figure 2", "table 1"))


def test_the_job_on_the_chains_gives_the_carbon_that_tracing_in_the_clear_gives(studies):
    job = studies["job"].numbers
    real = tracing.run_case().real
    assert [rate for _, rate, _ in job["branches"]] == pytest.approx(
        real.branch_t_per_h[0], abs=1e-5
    )
    assert sum(rate for _, rate in job["loads"]) == pytest.approx(real.load_t_per_h.sum())
    assert job["penalties"] == "cloud-2 pays 1 EUR to cloud-3"


def test_the_headline_on_wrong_answers_changes_without_the_double_check(studies, monkeypatch):
    assert PAPER.headlines(studies)[1].ours.startswith("8 of 8")
    monkeypatch.setattr("gridpact.papers.sun23.tracing.attacks.same_answer", lambda *_: True)
    switched_off = studies | {"tracing": tracing.run_with_seeds(2)}
    assert PAPER.headlines(switched_off)[1].ours.startswith("0 of 8")


@pytest.mark.parametrize("kind", ["both are honest", "both give zeros"])
def test_one_misjudged_answer_leaves_the_comparison_of_providers_untested(kind: str) -> None:
    study = tracing.run_study()
    assert judge(PAPER, {"tracing": study}, "two providers") == Verdict.SHAPE
    told = study.numbers["told"]
    told[kind] = replace(told[kind], double=not told[kind].double)
    assert judge(PAPER, {"tracing": study}, "two providers") == Verdict.UNKNOWN
