"""Checks that every paper's page must pass, for the test file of each paper."""

import json
import re
from collections import Counter
from dataclasses import replace
from pathlib import Path

import plotly.graph_objects as go
import pytest
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.apps.cli.lab.study import STUDIES
from gridpact.papers.catalogue import PAPERS
from gridpact.papers.claims import UNTESTED, Verdict
from gridpact.papers.outline import Experiment
from gridpact.papers.page import Table
from gridpact.papers.plots import Plot

DOCS = Path(__file__).resolve().parents[2] / "docs"


def read_documented_counts(paper):
    """Return the numbers of a paper's claims by verdict, as listed in the docs."""
    page = (DOCS / "studies/papers.md").read_text("utf-8")
    (counts,) = re.findall(rf"(?m)^\| {paper.key} \| ([\d |]+) \|", page)
    return [int(count) for count in counts.split(" | ")]


def read_documented_verdicts(paper):
    """Return the verdict on each claim that a paper's page in the manual lists."""
    page = (DOCS / "papers" / f"{paper.key.lower()}.md").read_text("utf-8")
    _, table = page.split("| Claim | Verdict | Finding |\n|---|---|---|\n")
    return dict(re.findall(r"(?m)^\| (.+?) \| (.+?) \|", table.split("\n\n")[0]))


def judge(paper, studies, claim):
    """Return the verdict on the one claim whose name contains the given text."""
    (stated,) = (stated for stated in paper.claims if claim in stated.claim)
    return stated.answer(studies).verdict


def check_verdicts(paper, studies):
    """Check that the manual gives the verdicts of the studies, and hides no contradiction."""
    claims = paper.evaluate(studies)
    for claim in claims:
        assert claim.ours
        assert claim.gap
        is_checked_rule = claim.verdict is Verdict.BY_CONSTRUCTION and claim.control
        if claim.verdict is Verdict.REPRODUCED or is_checked_rule:
            assert claim.control_result.endswith("(fails the test)")
    counts = Counter(claim.verdict for claim in claims)
    assert [counts[verdict] for verdict in Verdict] == read_documented_counts(paper)
    documented = read_documented_verdicts(paper)
    # The pages choose among the other claims, but may hide no result that contradicts a paper.
    required = (Verdict.REPRODUCED, Verdict.NOT)
    assert documented == {
        claim.name: claim.verdict
        for claim in claims
        if claim.name in documented or claim.verdict in required or UNTESTED in claim.gap
    }


def check_page(paper, studies, folder, numbered):
    """Pass finished studies through the command and the function, and check what they give.

    Args:
        numbered: the paper's figures and tables, such as `figure 3`, which each need an exhibit.
    """
    name = paper.key.lower()
    assert set(studies) == set(paper.experiments)
    finished = {
        key: Experiment(lambda key=key, **_: studies[key], experiment.seeds)
        for key, experiment in paper.experiments.items()
    }
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(f"{PAPERS[name]}.PAPER", replace(paper, experiments=finished))
        printed = call("paper", name, "--out", folder)
        result = gridpact.paper(name)
    assert printed.code == 0, printed.err
    assert len(printed.out.splitlines()) <= 12
    stored = json.loads((folder / "study.json").read_bytes())
    assert 1 <= len(stored["headlines"]) <= 5
    assert stored["headlines"] == result.headlines.to_dicts()
    assert stored["claims"] == result.claims.to_dicts()

    exhibits = paper.exhibits(studies)
    assert list(result.captions) == [exhibit.place for exhibit in exhibits]
    assert [place for place, caption in result.captions.items() if not caption and numbered] == []
    assert set(numbered) <= {item for place in result.captions for item in list_numbers(place)}
    assert isinstance(result.figures[paper.best], go.Figure)
    page = (folder / "index.html").read_text("utf-8")
    assert page.count('id="plot-') == sum(isinstance(item.part, Plot) for item in exhibits)
    for exhibit in exhibits:
        if isinstance(exhibit.part, Table):
            shape = (len(exhibit.part.rows), len(exhibit.part.head))
            assert result.tables[exhibit.place].shape == shape


def list_numbers(place):
    """Return the figures and tables that a place names, such as `Figures 1 to 3 and table 2`."""
    items = []
    pattern = r"(figure|table)s? ([a-z]?\d+)[a-z]?(?: (to|and) (\d+))?"
    for kind, first, link, last in re.findall(pattern, place.lower()):
        numbers = range(int(first), int(last) + 1) if link == "to" else (first, last)
        items += [f"{kind} {number}" for number in numbers if number]
    return items


def report_study(study, folder, *options):
    """Pass a finished study through `lab study`; return its output, JSON and number of plots."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(f"{STUDIES[study.name]}.run_study", lambda **_: study)
        result = call("lab", "study", study.name, "--out", folder, *options)
    assert result.code == 0, result.err
    numbers = json.loads(next(folder.glob("*.json")).read_bytes())
    return result, numbers, (folder / "index.html").read_text("utf-8").count('id="plot-')
