"""A researcher's score or protocol runs in the closed loop, beside those of the papers."""

import json

import polars as pl
import pytest
from tests.support.street import offend, street

import gridpact
from gridpact.apps.api import consensus_variants
from gridpact.core.errors import InputError, SettingWarning

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

SCORES = {"mechanism": "bilateral", "voting": "scores"}


def favour_home_4(row):
    return 1 + 9 * (row.member == "home-4")


def test_a_score_runs_beside_the_papers_protocols_and_equals_a_single_run(tmp_path):
    scenario = street(days=2, market=SCORES, misconduct=[offend("default", 4)])
    name = "@<b>mine"
    compared = gridpact.compare_consensus(
        scenario, {name: {"score": lambda row: favour_home_4(row) / 2}}, seeds=2, out=tmp_path
    )
    assert compared.summary["variant"].to_list() == [name, "weighted-raft", "raft", "sdbft"]
    assert set(compared.leaders.filter(variant=name)["leader"]) == {"home-4"}
    shares = dict(compared.summary.select("variant", "misbehaving_percent").rows())
    assert shares[name] == pytest.approx(100 * 10 / 15, abs=1)
    assert shares["raft"] == pytest.approx(100 / 6)

    seed = compared.runs["seed"].max()
    options = {"engine": "weighted-raft", "profile": "paper", "score": favour_home_4}
    single = gridpact.run(scenario, seed=seed, **options).result.consensus
    rounds, savings = single.rounds, compared.runs.filter(seed=seed)["saving_percent"]
    assert (savings[0], savings[2]) == (pytest.approx(single.saving_percent), None)
    total_s = compared.days.filter(variant=name, seed=seed)["cumulative_commit_s"][-1]
    assert total_s == pytest.approx(sum(row.commit.commit_us for row in rounds) / 1e6)

    drawn = compared.figures["commit-time"].data[0].y
    last_day = compared.days.filter(variant=name, billing_day=pl.col("billing_day").max())
    assert drawn[-1] == pytest.approx(last_day["cumulative_commit_s"].mean())
    assert len(json.loads((tmp_path / "study.json").read_bytes())["runs"]) == 2 * 4
    assert name not in (tmp_path / "index.html").read_text(encoding="utf-8")


def test_wrong_blocks_leave_out_raft_and_delegates_add_the_other_score():
    scenario = street(12, market={"voting": "delegates"}, misconduct=[offend("wrong_block", 1)])
    runs = gridpact.compare_consensus(scenario, {}, seeds=1).runs
    assert runs.select("engine", "score").rows() == [
        ("score-dpos", "wang24"),
        ("sdbft", "wang24"),
        ("score-dpos", "xiong23"),
    ]
    assert runs["replaced_leaders"].min() > 0


def test_a_papers_protocol_without_a_quorum_is_left_out_with_a_warning():
    scenario = street(market=SCORES, misconduct=[offend("offline", 1, 2, 3)])
    with pytest.warns(SettingWarning, match="left out"):
        compared = gridpact.compare_consensus(scenario, {"mine": {"score": favour_home_4}}, seeds=1)
    assert compared.summary["variant"].to_list() == ["mine"]


@pytest.mark.parametrize(
    ("tables", "arguments", "where"),
    [
        ({}, {"variants": [favour_home_4]}, "variants"),
        ({}, {"variants": {"a": favour_home_4}}, "variants['a']"),
        ({}, {"variants": {"a": {"scores": favour_home_4}}}, "variants['a']"),
        ({}, {"variants": {"raft": {}}}, "variants['raft']"),
        ({}, {"variants": {"a": {"score": 3}}}, "variants['a'].score"),
        ({}, {"variants": {"a": {"score": lambda: 3}}}, "variants['a'].score"),
        ({}, {"variants": {"a": {"score": "wang24"}}}, "variants['a'].score"),
        ({}, {"variants": {"a": {"score": "xiong23", "engine": "raft"}}}, "variants['a'].score"),
        ({}, {"variants": {"a": {"engine": "paxos"}}}, "variants['a'].engine"),
        ({}, {"variants": {"a": {"engine": "embedded"}}}, "variants['a'].engine"),
        ({}, {"variants": {"a": {"engine": ["raft"]}}}, "variants['a'].engine"),
        ({}, {"variants": {"a": {"profile": "none"}}}, "variants['a'].profile"),
        (
            {"misconduct": [offend("wrong_block", 1)]},
            {"variants": {"a": {"engine": "raft"}}},
            "variants['a'].misconduct",
        ),
        ({"homes": 2}, {"variants": {}}, "validators"),
        ({}, {"variants": {}, "seeds": 0}, "seeds"),
        ({}, {"variants": {}, "days": 0}, "days"),
    ],
)
def test_bad_input_is_rejected_before_anything_runs(monkeypatch, tables, arguments, where):
    monkeypatch.delattr(consensus_variants, "run_loop")
    with pytest.raises(InputError) as refusal:
        gridpact.compare_consensus(street(**tables), **arguments)
    assert [problem.where for problem in refusal.value.problems] == [where]


def test_a_folder_with_other_files_is_rejected_before_anything_runs(monkeypatch, tmp_path):
    monkeypatch.delattr(consensus_variants, "run_loop")
    (tmp_path / "notes.txt").write_text("mine")
    with pytest.raises(InputError):
        gridpact.compare_consensus(street(), {}, out=tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["notes.txt"]


def test_a_score_keeps_its_own_exception():
    with pytest.raises(ZeroDivisionError):
        gridpact.compare_consensus(street(), {"mine": {"score": lambda _: 1 / 0}})
