"""Invalid frames raise a suspicion and change nothing, and faulty replicas are detected.

A million frames take a few minutes: `gridpact lab fuzz --frames --count 1000000`.
"""

import json
from itertools import islice

import pytest
from tests.support.searches import search, sized
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.consensus import frames
from gridpact.consensus.raft import RaftMessage, RaftReplica
from gridpact.consensus.raft.messages import TimeoutNow
from gridpact.consensus.state_machine import Reason
from gridpact.lab.fuzzing.frames import FAULTS, fuzz_frames, mutants

COUNT = sized(2_000, 10_000)
DETECTION_COUNT = 1_500
"""Number of fuzzed frames within which a bug must be detected."""


@search
def test_thousands_of_broken_frames_change_nothing() -> None:
    updates: list[tuple[int, int]] = []
    report = fuzz_frames(COUNT, 1, lambda *done: updates.append(done))
    assert report.violations == []
    assert report.sent == COUNT == sum(report.by_reason.values())
    assert set(report.by_reason) == {reason.value for reason in Reason} | {"answered"}
    assert updates[-1] == (COUNT, COUNT)


def test_same_seed_sends_the_same_bytes() -> None:
    first, second = fuzz_frames(400, 9), fuzz_frames(400, 9)
    assert (first.by_reason, first.by_mutation) == (second.by_reason, second.by_mutation)


def test_every_mutation_is_sent() -> None:
    sent = {mutant.mutation for mutant in islice(mutants(3), 1_000)}
    assert sent == {*FAULTS, "strange"}


@pytest.fixture
def stop_at_first_violation(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("gridpact.lab.fuzzing.frames.VIOLATIONS_MAX", 1)


class Open(frames.Framing[RaftMessage]):
    """Signs the body only, without chain, sender or receiver."""

    def _bytes_to_sign(self, sender: str, receiver: str, body: bytes) -> bytes:
        return body


class Anyones(frames.Framing[RaftMessage]):
    """Leaves the receiver out of the signed data."""

    def _bytes_to_sign(self, sender: str, receiver: str, body: bytes) -> bytes:
        return super()._bytes_to_sign(sender, "", body)


def careless(_message: object) -> bool:
    return True


DENIES = RaftReplica._is_contradiction


def forgetful(replica: RaftReplica, message: RaftMessage, peer: str) -> bool:
    """Adopt the message's term before validating the message."""
    if message.term > replica.term:
        replica._become_follower(message.term, "")
    return DENIES(replica, message, peer)


@pytest.mark.parametrize(
    ("where", "name", "twin"),
    [
        ("gridpact.lab.fuzzing.frames", "Framing", Open),
        ("gridpact.lab.fuzzing.frames", "Framing", Anyones),
        ("gridpact.consensus.raft.replica", "is_well_formed", careless),
        ("gridpact.consensus.raft.replica", "TERMS_AHEAD_MAX", 2**63),
        ("gridpact.consensus.raft.replica.RaftReplica", "_is_contradiction", forgetful),
        ("gridpact.consensus.frames", "FRAME_MAX", 2**63),
        ("gridpact.consensus.frames", "EVIDENCE_MAX", 300),
    ],
)
@pytest.mark.usefixtures("stop_at_first_violation")
def test_mutants_are_detected(
    monkeypatch: pytest.MonkeyPatch, where: str, name: str, twin: object
) -> None:
    monkeypatch.setattr(f"{where}.{name}", twin)
    report = fuzz_frames(DETECTION_COUNT, 5)
    assert report.violations
    assert "seed 5, mutant " in report.violations[0]


@pytest.mark.usefixtures("stop_at_first_violation")
def test_a_replica_that_raises_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    def raises(_one: RaftReplica, peer: str, _message: TimeoutNow) -> None:
        raise KeyError(peer)

    monkeypatch.setattr(RaftReplica, "_on_timeout_now", raises)
    assert "raised KeyError" in fuzz_frames(DETECTION_COUNT, 5).violations[0]


def test_the_command_prints_the_report() -> None:
    result = CliRunner().invoke(app, ["lab", "fuzz", "--frames", "--count", "300", "--json"])
    assert result.exit_code == 0, result.output
    facts = json.loads(result.stdout)
    assert (facts["sent"], facts["violations"]) == (300, [])
