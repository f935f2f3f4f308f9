"""Trace recording: one file per start, written before the effects, and never fatal."""

import asyncio
import os
from pathlib import Path

import pytest
from tests.unit.lab.simulator.traces import Alone
from tests.unit.node.replica.hosts import Station

from gridpact.consensus.raft.messages import VoteRequest
from gridpact.consensus.raft.protocol import RAFT
from gridpact.consensus.state_machine import Propose, ReadRequest, Received
from gridpact.consensus.trace import End, Step, read_trace
from gridpact.lab.simulator.replay import replay, trace_files
from gridpact.node.replica import trace
from gridpact.node.signer.errors import SignerGoneError


def frames(path: Path) -> list[Step | End]:
    return list(read_trace(path.read_bytes(), str(path))[1])


def test_each_start_creates_a_new_file(tmp_path: Path) -> None:
    for name in ("trace", "trace-1", "trace-2"):
        node = Alone(tmp_path)
        node.decide(name.encode())
        assert node.close() == tmp_path / name
        assert (tmp_path / name).stat().st_mode & 0o077 == 0, "it has what the ledger has"
    assert [file.name for file in trace_files(tmp_path)] == ["trace", "trace-1", "trace-2"]


def test_trace_ends_with_the_state_hash(tmp_path: Path) -> None:
    node = Alone(tmp_path)
    node.decide(b"block")
    assert frames(node.close())[-1] == End(RAFT.state_hash(node.replica))


def test_step_is_written_before_its_effects_run(tmp_path: Path) -> None:
    async def work() -> None:
        node = Station(tmp_path)
        seen: list[Step] = []
        node.deliver = lambda _peer, _data: seen.append(node.given()[-1])
        node.host.start()
        node.hear("b", VoteRequest(1, 0, 0, trial=True, asked_to=False))
        assert [type(step.event) for step in seen] == [Received]
        node.close()

    asyncio.run(work())


def test_signer_rejection_is_in_the_trace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_data: bytes) -> bytes:
        raise SignerGoneError("the signer is gone")

    async def work() -> None:
        node = Station(tmp_path)
        node.host.start()
        monkeypatch.setattr(node.recorder._signer, "sign", refuse, raising=False)
        with pytest.raises(SignerGoneError):
            node.hear("b", VoteRequest(1, 0, 0, trial=False, asked_to=False))
        node.close()

    asyncio.run(work())
    (last,) = frames(tmp_path / "trace")[-1:]
    assert isinstance(last, Step)
    assert last.digests is None
    (played,) = replay([tmp_path / "trace"]).traces
    assert (played.ending, played.difference) == ("its host could not finish the last step", "")


@pytest.mark.parametrize("first", [True, False])
def test_write_failure_stops_only_the_trace(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, first: bool
) -> None:
    node = Alone(tmp_path)
    if not first:
        node.decide(b"block")
    whole = len(frames(tmp_path / "trace"))

    def refuse(_file: int, _data: bytes) -> int:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patched:
        patched.setattr(os, "write", refuse)
        node.give(None if first else Propose(9, b"other"))
    node.give(ReadRequest(3))
    assert len(frames(node.close())) == whole


def test_unwritable_trace_does_not_prevent_the_start(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_: object) -> int:
        raise PermissionError(13, "Permission denied")

    with monkeypatch.context() as patched:
        patched.setattr(os, "open", refuse)
        node = Alone(tmp_path)
    node.decide(b"block")
    assert node.replica.commit == 2
    node.close()
    assert list(tmp_path.iterdir()) == []


def test_trace_size_is_limited(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace, "TRACE_BYTES_MAX", 2_000)
    node = Alone(tmp_path)
    node.decide(*(bytes(100) for _ in range(50)))
    path = node.close()
    assert 1_500 < path.stat().st_size <= 2_000
    (played,) = replay([path]).traces
    assert (played.ending, played.difference) == ("not closed", "")
