"""The protocol comparison measures costs and simulates faults with real replicas."""

import json
from pathlib import Path

import pytest
from tests.support.searches import search, sized
from tests.unit.apps.cli.small_run import call

from gridpact.papers.protocols import faults
from gridpact.papers.protocols.comparison import build_report
from gridpact.papers.protocols.faults import (
    FORKS,
    GOES_ON,
    WAITS,
    FaultTolerance,
    measure_fault_tolerance,
)
from gridpact.papers.protocols.steady_state import measure


def test_costs_match_the_protocol_and_are_deterministic() -> None:
    raft, pbft = measure("raft", 4, 1), measure("pbft", 4, 1)
    # One leader and three followers: a request and a response each, and entries may be batched.
    assert raft.messages < 12
    # Three pre-prepares, then two all-to-all rounds of votes; the leader sends no prepare.
    assert 21 <= pbft.messages <= 30
    assert raft.latency_ms < pbft.latency_ms <= pbft.everywhere_ms
    assert measure("pbft", 4, 1) == pbft


@search
def test_each_protocol_tolerates_the_faults_that_it_promises(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Late messages fork only protocols that assume synchrony."""
    monkeypatch.setattr(faults, "SEEDS", sized(1, faults.SEEDS))
    assert measure_fault_tolerance("raft") == FaultTolerance("raft", 3, 0, GOES_ON, GOES_ON)
    assert measure_fault_tolerance("pbft") == FaultTolerance("pbft", 2, 2, GOES_ON, WAITS)
    assert measure_fault_tolerance("sdbft") == FaultTolerance("sdbft", 3, 3, FORKS, GOES_ON)
    assert measure_fault_tolerance("dpos").partition == FORKS


@pytest.mark.parametrize("name", ["index.html", "consensus.json"])
def test_a_page_overwrites_only_earlier_results(tmp_path: Path, name: str) -> None:
    report = build_report([measure("raft", 4, 1)], [])
    report.write(tmp_path)
    report.write(tmp_path)
    (tmp_path / name).write_text("mine")
    report.write(tmp_path)
    (kept,) = tmp_path.glob("*-2.*")
    assert kept.read_text() == "mine" != (tmp_path / name).read_text()


def test_page_and_numbers_have_every_run(tmp_path: Path) -> None:
    costs = [measure("raft", members, 1) for members in (4, 7)]
    report = build_report(costs, [FaultTolerance("raft", 3, 0, GOES_ON, WAITS)])
    html = report.write(tmp_path / "out").read_text(encoding="utf-8")
    assert "at once" in html
    assert html.count('id="plot-') == 4
    numbers = json.loads((tmp_path / "out" / "consensus.json").read_text(encoding="utf-8"))
    assert [cost["finality"] for cost in numbers["costs"]] == ["crash", "crash"]
    for table in report.tables:
        assert max(map(len, table.text.splitlines())) <= 80


def test_a_folder_with_other_files_stays_as_it_is(tmp_path: Path) -> None:
    (tmp_path / "mine.txt").write_text("mine", encoding="utf-8")
    done = call("compare", "consensus", "--out", tmp_path)
    assert done.code == 2
    assert str(tmp_path) in done.err
    assert [path.name for path in tmp_path.iterdir()] == ["mine.txt"]
