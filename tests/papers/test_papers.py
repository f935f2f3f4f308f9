"""The study of all papers: how claims are judged, and that its page in the docs is true."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.lab.studies.auction.study import run_study as auction
from gridpact.lab.studies.chains import study as chains
from gridpact.lab.studies.consensus import study as consensus
from gridpact.lab.studies.delegates.study import run_study as delegates
from gridpact.lab.studies.microgrids.study import run_study as microgrids
from gridpact.lab.studies.page import Claim, Study
from gridpact.lab.studies.papers.claims import (
    Finding,
    Judged,
    Verdict,
    played,
    share,
    shown,
    unknown,
    untried,
)
from gridpact.lab.studies.papers.study import PAPERS, STUDIES, study_of

PAGE = Path(__file__).resolve().parents[2] / "docs" / "papers.md"


def documented() -> dict[str, list[int]]:
    """Claims by verdict of each paper, as the docs have them."""
    rows = re.findall(r"^\| ([A-Z]+\d\d) \| ([\d |]+) \|", PAGE.read_text("utf-8"), re.MULTILINE)
    return {key: [int(count) for count in counts.split(" | ")] for key, counts in rows}


@pytest.mark.parametrize(
    ("ours", "chosen", "verdict"),
    [
        (0.63, "", Verdict.REPRODUCED),
        (0.40, "", Verdict.SHAPE),
        (-0.1, "", Verdict.NOT),
        (0.60, "our own loads", Verdict.SHAPE),
    ],
)
def test_a_share_is_reproduced_within_its_tolerance_unless_we_chose_what_decides_it(
    ours: float, chosen: str, verdict: Verdict
) -> None:
    claim = share("4", "pay", 0.6, lambda _: ours, 0.05, shape=lambda it: it > 0, chosen=chosen)
    assert claim.answer({}).verdict == verdict


def test_a_study_s_own_claim_is_reproduced_where_it_says_the_same() -> None:
    found = Study("one", "", "", [], {}, [Claim("a", "17", "17", "none"), Claim("b", "1", "2", "")])
    assert played("one", "a")({"one": found}) == Finding("17", "none", Verdict.REPRODUCED)
    assert played("one", "b")({"one": found}).verdict == Verdict.NOT
    assert played("one", "b", lambda _: True, Verdict.SHAPE)({"one": found}).ours == "2"
    assert shown(lambda _: "3", lambda _: False, otherwise="less")({}).gap == "less"


def test_what_has_no_number_has_a_reason() -> None:
    assert unknown("not printed")({}) == Finding("none", "not printed", Verdict.UNKNOWN)
    assert untried("no time")({}) == Finding("none", "no time", Verdict.UNTRIED)


def test_every_paper_is_documented_with_all_its_claims() -> None:
    assert {paper.key: len(paper.claims) for paper in PAPERS} == {
        key: sum(counts) for key, counts in documented().items()
    }


def test_the_command_has_no_draws_of_its_own() -> None:
    assert call("study", "papers", "--seeds", 3).code == 2


@pytest.mark.studies
def test_all_claims_are_answered_as_documented(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """With fewer draws than the command, which changes numbers and no verdict."""
    monkeypatch.setattr(consensus, "SWEEP_MS", (1,))
    monkeypatch.setattr(consensus, "WANTED", (1.0,))
    monkeypatch.setattr(chains, "COMMUNITIES", (1, 16))
    fewer = {
        "auction": auction,
        "consensus": lambda: consensus.run_study(seeds=2),
        "delegates": lambda: delegates(seeds=20),
        "microgrids": lambda: microgrids(seeds=3),
    }
    study = study_of({name: (fewer.get(name) or play)() for name, play in STUDIES.items()})
    judged: dict[str, list[Judged]] = {key: [] for key in documented()}
    for claim in study.numbers["claims"]:
        judged[claim.paper].append(claim)
        assert claim.ours
        assert claim.gap
    found = {key: Counter(claim.verdict for claim in claims) for key, claims in judged.items()}
    assert {
        key: [counts[each] for each in Verdict] for key, counts in found.items()
    } == documented()
    study.write(tmp_path)
    assert {path.parent.name for path in tmp_path.glob("*/index.html")} == set(study.pages)
    assert all(len(line) <= 80 for table in study.tables for line in table.text.splitlines())
