"""Fault injection on validator processes, and mutant validators that it must catch."""

import asyncio
import sys
from pathlib import Path

import pytest

from gridpact.lab.faults.rounds import FaultReport, FaultRequest, fault_rounds

MUTANT_ROUNDS_MAX = 40
"""Rounds within which a mutant must be caught; usually one, more on a slow machine."""
HERE = Path(__file__).parent


def run(folder: Path, request: FaultRequest) -> FaultReport:
    return asyncio.run(fault_rounds(request, folder))


@pytest.mark.parametrize(
    ("engine", "faults"),
    [
        ("raft", ("kill-leader", "partition-leader", "full-disk")),
        ("weighted-raft", ("kill-all", "one-way-partition")),
    ],
)
def test_nothing_is_lost_or_wrong(tmp_path: Path, engine: str, faults: tuple[str, ...]) -> None:
    report = run(tmp_path, FaultRequest(engine, 3, rounds=len(faults), seed=5, only=faults))
    assert report.violations == []
    assert set(report.faults) == set(faults)
    assert report.acknowledged > 0
    assert report.reads > 0
    assert report.audits_ok == 3
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    ("twin", "words"),
    [("stale_validator.py", "linearizability"), ("rash_validator.py", "lost: ")],
)
def test_a_mutant_is_caught(tmp_path: Path, twin: str, words: str) -> None:
    """The failing round's folder is kept, with the injected faults and the observed history."""
    program = (sys.executable, str(HERE / twin))
    for seed in range(5, 5 + MUTANT_ROUNDS_MAX):
        request = FaultRequest("raft", 3, 1, seed=seed, only=("partition-leader",), program=program)
        report = run(tmp_path, request)
        if report.violations:
            break
    assert any(words in text for text in report.violations)
    assert all(text.startswith(f"seed {seed}, round ") for text in report.violations)
    kept = Path(report.kept[0])
    assert "partition-leader" in (kept / "actions.txt").read_text()
    assert (kept / "seen.jsonl").stat().st_size > 0
