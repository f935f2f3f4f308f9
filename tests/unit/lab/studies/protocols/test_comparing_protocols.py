"""Protocols are compared by what they do: costs are counted, faults are played."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.lab.studies.protocols.comparison import compared
from gridpact.lab.studies.protocols.faults import FORKS, GOES_ON, WAITS, Borne, play_faults
from gridpact.lab.studies.protocols.steady_state import measure


def test_costs_are_those_of_the_protocol_and_the_same_again() -> None:
    raft, pbft = measure("raft", 4, 1), measure("pbft", 4, 1)
    # A leader and three followers: at least a request and an answer each, several in one message.
    assert raft.messages < 12
    # Three proposals, then twice a vote of each of four to three others, without a leader's first.
    assert 21 <= pbft.messages <= 30
    assert raft.latency_ms < pbft.latency_ms <= pbft.everywhere_ms
    assert measure("pbft", 4, 1) == pbft


@pytest.mark.slow
def test_faults_are_borne_as_far_as_each_protocol_promises() -> None:
    """Late messages fork only who counts on messages in time."""
    assert play_faults("raft") == Borne("raft", 3, 0, GOES_ON, GOES_ON)
    assert play_faults("pbft") == Borne("pbft", 2, 2, GOES_ON, WAITS)
    assert play_faults("sdbft") == Borne("sdbft", 3, 3, FORKS, GOES_ON)
    assert play_faults("dpos").partition == FORKS


def test_page_and_numbers_have_every_run(tmp_path: Path) -> None:
    costs = [measure("raft", members, 1) for members in (4, 7)]
    found = compared(costs, [Borne("raft", 3, 0, GOES_ON, WAITS)])
    html = found.write(tmp_path / "out").read_text(encoding="utf-8")
    assert "at once" in html
    assert html.count('id="plot-') == 4
    numbers = json.loads((tmp_path / "out" / "consensus.json").read_text(encoding="utf-8"))
    assert [cost["finality"] for cost in numbers["costs"]] == ["crash", "crash"]
    for table in found.tables:
        assert max(map(len, table.text.splitlines())) <= 80


def test_a_folder_with_other_files_stays_as_it_is(tmp_path: Path) -> None:
    (tmp_path / "mine.txt").write_text("mine", encoding="utf-8")
    done = call("compare", "consensus", "--out", tmp_path)
    assert done.code == 2
    assert "name another" in done.err
    assert [path.name for path in tmp_path.iterdir()] == ["mine.txt"]
