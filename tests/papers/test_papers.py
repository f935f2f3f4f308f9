"""The code that all papers share: how claims are evaluated, the command and the function."""

import json
from pathlib import Path

import pytest
from tests.support.papers import check_page, read_documented_counts
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.core.errors import InputError
from gridpact.papers.catalogue import PAPERS, load_paper
from gridpact.papers.claims import (
    NOT_IN_COPY,
    Control,
    Finding,
    PaperClaim,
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
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim, Study, Table
from gridpact.papers.plots import Line, draw_lines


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


@pytest.mark.parametrize("name", PAPERS)
def test_every_paper_is_documented_with_all_its_claims(name):
    paper = load_paper(name)
    assert (paper.key.lower(), len(paper.claims)) == (name, sum(read_documented_counts(paper)))


def count_seeds(seeds, progress):
    progress(1, 1)
    line = Line("seeds", [0, 1], [0, seeds], "a")
    plot = draw_lines("line", "A line", "It rises.", ("x", "y"), [line])
    table = Table("Sums", ("", "USD"), [("MG1", "\N{MINUS SIGN}1,234,567.5"), ("<b>", "2")], "Two.")
    return Study("count", "", "", [plot, table], {"seeds": seeds})


SMALL = Paper(
    key="SUN23",
    title="A small paper",
    citation="",
    summary="",
    experiments={"count": Experiment(count_seeds, seeds=7)},
    headlines=lambda studies: [Claim("seeds", "1", str(studies["count"].numbers["seeds"]), "why")],
    exhibits=lambda studies: [
        Exhibit("Figures 1 to 3", find_part(studies["count"], "line")),
        Exhibit("Figure 4", find_part(studies["count"], "line", "The same line.")),
        Exhibit("Table 1", find_part(studies["count"], "Sums"), is_folded=True),
        Exhibit("Table 2", "It lists symbols."),
    ],
    best="Figure 4",
    claims=[PaperClaim("table 9", "the inputs", NOT_IN_COPY, unknown("no table"))],
    data={},
    readings={},
)


@pytest.fixture
def small_papers(monkeypatch, tmp_path):
    """Replace every paper by one that runs at once, and work in an empty folder."""
    for module in PAPERS.values():
        monkeypatch.setattr(f"{module}.PAPER", SMALL)
    monkeypatch.chdir(tmp_path)


def test_a_page_has_every_exhibit_and_one_sentence_on_missing_tables(tmp_path):
    check_page(SMALL, SMALL.run(), tmp_path, ["figure 2", "figure 4", "table 1", "table 2"])
    page = (tmp_path / "index.html").read_text("utf-8")
    assert page.index('id="figure-4"') < page.index('id="table-2"') < page.index('id="table-1"')
    assert ("table 9" in page, "the inputs" in page, "<td>&lt;b&gt;" in page) == (True, False, True)
    assert "table 9: the inputs" in (tmp_path / "study.json").read_text("utf-8")


@pytest.mark.usefixtures("small_papers")
def test_without_a_name_every_paper_gets_its_folder():
    results = call("paper", "--seeds", 3, "--json").json
    assert {name: result["headlines"][0]["ours"] for name, result in results.items()} == (
        dict.fromkeys(PAPERS, "3")
    )
    assert {path.parent.name for path in Path("out/papers").glob("*/index.html")} == set(PAPERS)
    again = call("paper", "SUN23", "--json").json
    assert again == json.loads(Path("out/papers/sun23/study.json").read_bytes())
    assert again["seeds"] == {"count": 7}


@pytest.mark.usefixtures("small_papers")
def test_the_function_gives_numbers_and_coloured_figures_and_writes_nothing():
    result = gridpact.paper("sun23", seeds=4)
    assert result.tables["Table 1"].rows() == [("MG1", -1_234_567.5), ("<b>", 2)]
    (line,) = result.figures["Figure 4"].data
    assert (line.y, line.line.color[0]) == ((0, 4), "#")
    assert list(Path().iterdir()) == []


@pytest.mark.usefixtures("small_papers")
@pytest.mark.parametrize(
    ("name", "seeds", "out"), [("sun", 2, "new"), ("sun23", 1, "new"), ("sun23", 2, ".")]
)
def test_bad_input_is_rejected_and_changes_nothing(name, seeds, out):
    Path("notes.txt").write_text("mine", "utf-8")
    assert call("paper", name, "--seeds", seeds, "--out", out).code == 2
    with pytest.raises(InputError):
        gridpact.paper(name, seeds=seeds, out=out)
    assert list(Path().iterdir()) == [Path("notes.txt")]
