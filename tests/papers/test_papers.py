"""The overview of all papers: how claims are evaluated, and that the docs match the results."""

import json
import re
from collections import Counter
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from tests.support.searches import search, sized
from tests.unit.apps.cli.small_run import call

from gridpact.consensus.raft import Profile, Timing, raft
from gridpact.papers.claims import (
    UNTESTED,
    Control,
    EvaluatedClaim,
    Finding,
    Verdict,
    by_construction,
    compare_with_control,
    from_claim,
    from_numbers,
    not_simulated,
    on_own_design,
    on_stand_in,
    unknown,
)
from gridpact.papers.overview import PAPERS, STUDIES, study_of
from gridpact.papers.page import Claim, Study
from gridpact.papers.sun23.chains import study as chains
from gridpact.papers.xiong23.consensus import study as consensus
from gridpact.papers.xiong23.consensus.elections import ELECTIONS, elect, sweep_point, winners
from gridpact.papers.xiong23.consensus.market import NAMES
from gridpact.papers.xiong23.contracts.season import simulate_season

DOCS = Path(__file__).resolve().parents[2] / "docs"
MICROGRID_SEEDS = sized(2, 3)
SMALL_SWEEPS = {
    "wang24.auction.study.MARKUPS": (0.0, 1.0),
    "aeps22.byzantine.study.SIZES": (3, 4, 10, 100),
    "cesdt23.community.study.GATES": 2,
    "cesdt23.community.study.SHARES": (10, 30, 50, 70, 90),
    "cesdt23.community.study.SIZES": (15, 120),
    "xiong23.consensus.study.sweep_point": partial(sweep_point, seeds=1),
    "xiong23.contracts.incentives.simulate_season": partial(simulate_season, rounds=10),
    "wang24.delegates.study.BANS": (6,),
}
"""The smaller sweeps with which the studies run in CI."""


def read_documented_counts() -> dict[str, list[int]]:
    """Return each paper's claim counts by verdict, as listed in the docs."""
    page = (DOCS / "studies/papers.md").read_text("utf-8")
    rows = re.findall(r"^\| ([A-Z]+\d\d) \| ([\d |]+) \|", page, re.MULTILINE)
    return {key: [int(count) for count in counts.split(" | ")] for key, counts in rows}


def read_documented_verdicts() -> dict[str, str]:
    """Return the verdict on each claim that a paper's page lists, by the claim's full name."""
    verdicts = {}
    for paper in PAPERS:
        page = (DOCS / "papers" / f"{paper.key.lower()}.md").read_text("utf-8")
        _, table = page.split("| Claim | Verdict | Finding |\n|---|---|---|\n")
        for claim, verdict in re.findall(r"(?m)^\| (.+?) \| (.+?) \|", table.split("\n\n")[0]):
            verdicts[f"{paper.key} {claim}"] = verdict
    return verdicts


@pytest.mark.parametrize(
    ("ours", "control", "chosen", "verdict", "result"),
    [
        (1, -1, "", Verdict.REPRODUCED, "-1 (fails the test)"),
        (1, 2, "", Verdict.SHAPE, "2 (passes the test)"),
        (1, -1, "our own loads", Verdict.SHAPE, "-1 (fails the test)"),
        (-2, -1, "", Verdict.NOT, "-1 (fails the test)"),
    ],
)
def test_a_claim_is_reproduced_only_if_its_control_fails_the_same_test(
    ours: int, control: int, chosen: str, verdict: Verdict, result: str
) -> None:
    switched_off = Control("no market", lambda _: control)
    finding = compare_with_control(
        lambda _: ours, lambda gain: gain > 0, str, switched_off, chosen=chosen
    )({})
    assert (finding.verdict, finding.ours) == (verdict, str(ours))
    assert (finding.control, finding.control_result) == ("no market", result)


def test_a_claim_without_a_control_is_at_best_shape_only() -> None:
    study = Study("one", "", "", [], {}, [Claim("a", "17", "17", "none"), Claim("b", "1", "2", "")])
    assert from_claim("one", "a")({"one": study}) == Finding("17", "none", Verdict.SHAPE)
    assert from_claim("one", "b")({"one": study}).verdict == Verdict.NOT
    assert from_numbers(lambda _: "3", lambda _: True)({}).verdict == Verdict.SHAPE
    assert from_numbers(lambda _: "3", lambda _: False, otherwise="less")({}).gap == "less"


@pytest.mark.parametrize(
    ("ours", "verdict", "gap"), [(1, Verdict.BY_CONSTRUCTION, "a rule"), (-2, Verdict.NOT, "less")]
)
def test_a_restated_rule_is_never_reproduced_but_can_fail(
    ours: int, verdict: Verdict, gap: str
) -> None:
    control = Control("no rule", lambda _: -1)
    check = compare_with_control(
        lambda _: ours, lambda gain: gain > 0, str, control, otherwise="less"
    )
    finding = by_construction("a rule", check)({})
    assert (finding.verdict, finding.gap) == (verdict, gap)


@pytest.mark.parametrize(("holds", "verdict"), [(True, Verdict.SHAPE), (False, Verdict.UNKNOWN)])
def test_stand_in_data_cannot_refute_a_claim(holds: bool, verdict: Verdict) -> None:
    finding = on_stand_in(from_numbers(lambda _: "3", lambda _: holds))({})
    assert (finding.verdict, finding.ours) == (verdict, "3")


def test_a_failed_reading_is_named() -> None:
    finding = on_stand_in(from_numbers(lambda _: "3", lambda _: False), "our reading")({})
    assert (finding.verdict, finding.gap.partition(";")[0]) == (Verdict.UNKNOWN, "our reading")


@pytest.mark.parametrize("holds", [True, False])
def test_a_design_of_ours_is_no_evidence_either_way(holds: bool) -> None:
    finding = on_own_design("our rule", from_numbers(lambda _: "3", lambda _: holds))({})
    assert finding == Finding("3", "our rule", Verdict.UNKNOWN)


def test_a_claim_without_a_result_states_the_reason() -> None:
    assert unknown("not printed")({}) == Finding("none", "not printed", Verdict.UNKNOWN)
    assert not_simulated("no time")({}) == Finding("none", "no time", Verdict.UNTRIED)


def test_every_paper_is_documented_with_all_its_claims() -> None:
    assert {paper.key: len(paper.claims) for paper in PAPERS} == {
        key: sum(counts) for key, counts in read_documented_counts().items()
    }


def test_the_command_rejects_the_seeds_option() -> None:
    assert call("lab", "study", "papers", "--seeds", 3).code == 2


@pytest.fixture(scope="module")
def studies() -> dict[str, Study]:
    """Run each study with fewer samples, which changes the numbers but none of the verdicts."""
    fewer = {"community": 1, "consensus": 2, "delegates": 20, "microgrids": MICROGRID_SEEDS}
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(consensus, "SWEEP_MS", (1,))
        patch.setattr(consensus, "WANTED", (1.0,))
        patch.setattr(chains, "COMMUNITIES", (1, 16))
        for target, value in sized(SMALL_SWEEPS, {}).items():
            patch.setattr(f"gridpact.papers.{target}", value)
        return {
            name: run(seeds=fewer[name]) if name in fewer else run()
            for name, run in STUDIES.items()
        }


@pytest.fixture
def report(studies, tmp_path, monkeypatch):
    """Return a function that passes a finished study through the command, with its options."""

    def run_command(name, *options):
        module = STUDIES[name].__module__
        monkeypatch.setattr(f"{module}.run_study", lambda **_: studies[name])
        result = call("lab", "study", name, "--out", tmp_path, *options)
        assert result.code == 0, result.err
        numbers = json.loads(next(tmp_path.glob("*.json")).read_bytes())
        return result, numbers, (tmp_path / "index.html").read_text("utf-8").count('id="plot-')

    return run_command


@search
def test_the_report_on_weighted_raft(report):
    result, study, plots = report("consensus", "--seeds", 2)
    assert "theirs  146 / 24 / 30" in result.out
    assert (len(study["claims"]) > 20, plots) == (True, 11)
    printed = {"146 / 24 / 30", "about equal", "about 9 %"}
    assert {claim["theirs"] for claim in study["claims"]} == {
        *printed,
        "not given",
        "not in our copy",
    }
    assert [attack["harm"] for attack in study["lies"]].count(False) == 3


@search
def test_the_report_on_sdbft(report):
    result, study, plots = report("byzantine")
    assert "theirs  two of three signatures are enough" in result.out
    assert {block["delegates"] for block in study["blocks"]} >= {3, 100}
    assert all(block["messages"] == block["formula"] for block in study["blocks"])
    assert (len(study["lies"]), plots) == (11, 3)


@search
def test_the_report_on_microgrids(report):
    result, study, plots = report("microgrids", "--json")
    assert result.json["claims"] == study["claims"]
    assert (study["numbers"]["seeds"], plots) == (MICROGRID_SEEDS, 8)
    assert all(set(claim) == {"name", "theirs", "ours", "gap"} for claim in study["claims"])


def judge(studies: dict[str, Study], claim: str) -> Verdict:
    """Return the verdict on the one claim whose name contains the given text."""
    (stated,) = (stated for paper in PAPERS for stated in paper.claims if claim in stated.claim)
    return stated.answer(studies).verdict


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
    assert judge({"byzantine": changed}, "a crashed leader is replaced") == verdict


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
    assert judge({"consensus": changed}, "plain Raft elects") == verdict


def test_plain_raft_is_uneven_on_some_slower_networks() -> None:
    rules, weights = raft(Profile.PAPER, Timing(one_way_ms=25)), dict.fromkeys(NAMES, 1)
    won = winners([elect(weights, rules, 1000 + k, (5_000, 25_000), 1) for k in range(ELECTIONS)])
    assert sum(won.values()) == ELECTIONS
    results = {f"winners_{kind}": won for kind in ("plain", "plain_hardened", "weighted")}
    study = Study("consensus", "", "", [], {"numbers": results})
    assert judge({"consensus": study}, "plain Raft elects") == Verdict.UNKNOWN


@pytest.mark.parametrize("kind", ["both are honest", "both give zeros"])
def test_one_misjudged_answer_leaves_the_comparison_of_providers_untested(kind: str) -> None:
    study = STUDIES["tracing"]()
    assert judge({"tracing": study}, "two providers") == Verdict.SHAPE
    told = study.numbers["told"]
    told[kind] = replace(told[kind], double=not told[kind].double)
    assert judge({"tracing": study}, "two providers") == Verdict.UNKNOWN


@search
def test_the_manual_gives_each_claim_the_verdict_of_the_study(studies: dict[str, Study]) -> None:
    claims = study_of(studies).numbers["claims"]
    documented = read_documented_verdicts()
    # The pages choose among the other claims, but may hide no result that contradicts a paper.
    required = (Verdict.REPRODUCED, Verdict.NOT)
    assert documented == {
        claim.name: claim.verdict
        for claim in claims
        if claim.name in documented or claim.verdict in required or UNTESTED in claim.gap
    }


@search
def test_all_claims_are_answered_as_documented(studies: dict[str, Study], tmp_path: Path) -> None:
    study = study_of(studies)
    by_paper: dict[str, list[EvaluatedClaim]] = {key: [] for key in read_documented_counts()}
    for claim in study.numbers["claims"]:
        by_paper[claim.paper].append(claim)
        assert claim.ours
        assert claim.gap
        is_checked_rule = claim.verdict is Verdict.BY_CONSTRUCTION and claim.control
        if claim.verdict is Verdict.REPRODUCED or is_checked_rule:
            assert claim.control_result.endswith("(fails the test)")
    counts_by_paper = {
        key: Counter(claim.verdict for claim in claims) for key, claims in by_paper.items()
    }
    assert {
        key: [counts[verdict] for verdict in Verdict] for key, counts in counts_by_paper.items()
    } == read_documented_counts()
    study.write(tmp_path)
    assert {path.parent.name for path in tmp_path.glob("*/index.html")} == set(study.pages)
    assert all(len(line) <= 80 for table in study.tables for line in table.text.splitlines())
