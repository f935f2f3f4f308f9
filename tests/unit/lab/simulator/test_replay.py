"""Trace replay reproduces runs, reports divergences and checks invariants."""

import asyncio
import re
from collections.abc import Callable, Iterable
from pathlib import Path

import msgspec
import pytest
from tests.unit.lab.simulator.traces import Alone
from tests.unit.node.replica.hosts import Cluster

from gridpact.consensus.protocol import Origin
from gridpact.consensus.raft import RaftReplica
from gridpact.consensus.raft.protocol import RAFT
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Effect,
    Event,
    Propose,
    ReadRequest,
    Signer,
    Verifier,
)
from gridpact.consensus.trace import (
    End,
    Step,
    begin_bytes,
    frame_bytes,
    read_trace,
    replica_of,
)
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.lab.simulator.mutants import ForgetfulVoter
from gridpact.lab.simulator.replay import replay, trace_files


@pytest.fixture(scope="module")
def company(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Record three real hosts while the leader stops, misses a commit and restarts."""
    folder = tmp_path_factory.mktemp("company")

    async def work() -> None:
        three = Cluster(folder)
        three.start()
        first = await three.leader()
        first.host.feed(Propose(1, b"one"))
        await three.until(lambda: list_payloads(three, first.name) == [b"one"])
        first.host.feed(Compact(first.host.replica.commit, b"one is done"))
        three.remove(first.name)
        second = await three.leader()
        second.host.feed(Propose(1, b"two"))
        await three.until(lambda: b"two" in list_payloads(three, second.name))
        three.restart(first.name)
        await three.until(lambda: b"two" in list_payloads(three, first.name))
        second.host.feed(Propose(2, b"three"))
        await three.until(
            lambda: all(b"three" in list_payloads(three, name) for name in three.stations)
        )
        three.close()

    def list_payloads(three: Cluster, name: str) -> list[bytes]:
        return [effect.payload for effect in three[name].told() if isinstance(effect, Decide)]

    asyncio.run(work())
    return folder


def read_frames(path: Path) -> tuple[Origin, list[Step | End]]:
    origin, frames = read_trace(path.read_bytes(), str(path))
    return origin, list(frames)


def rewrite(path: Path, origin: Origin, frames: Iterable[Step | End]) -> Path:
    path.write_bytes(begin_bytes(origin) + b"".join(map(frame_bytes, frames)))
    return path


# Faithful replay


def test_all_traces_of_a_network_lead_to_the_same_state(company: Path) -> None:
    files = trace_files(company)
    assert len(files) == 4, "one validator began twice"
    result = replay(files)
    assert result.is_good
    assert (result.violation, result.unwatched) == ("", "")
    assert {played.ending for played in result.traces} == {"closed"}
    payloads = [result.decided[height] for height in sorted(result.decided)]
    assert payloads == [sha256(payload) for payload in (b"one", b"two", b"three")]
    assert [played.name for played in result.traces] == [file.parent.name for file in files]
    for played, file in zip(result.traces, files, strict=True):
        *steps, end = read_frames(file)[1]
        assert played.events == len(steps)
        assert End(played.state) == end


def test_clocks_of_different_machines_need_not_agree(company: Path, tmp_path: Path) -> None:
    """A message is delivered after it was sent, even if the receiver's clock is behind."""
    files = [file for file in trace_files(company) if file.parent.name != "b"]
    for number, file in enumerate(trace_files(company / "b")):
        origin, frames = read_frames(file)
        early = [
            msgspec.structs.replace(frame, now_ms=frame.now_ms - 10**9)
            if isinstance(frame, Step)
            else frame
            for frame in frames
        ]
        files.append(rewrite(tmp_path / f"{number}", origin, early))
    result = replay(files)
    assert result.is_good
    assert result.unwatched == ""


def test_a_trace_that_was_cut_is_played_as_far_as_it_goes(company: Path, tmp_path: Path) -> None:
    (file, *_) = trace_files(company)
    cut = tmp_path / "trace"
    cut.write_bytes(file.read_bytes()[:-1])
    result = replay([cut])
    assert result.is_good
    assert result.traces[0].ending == "not closed"
    assert result.traces[0].events == len(read_frames(file)[1]) - 1


@pytest.mark.parametrize("name", ["buffered-frames", "newcomer-checkpoint"])
def test_a_trace_from_before_key_rotation_replays_to_its_end(name: str) -> None:
    """Release 0.2.0 recorded these in a simulated PBFT network that admits a fifth validator."""
    (played,) = replay([Path(__file__).with_name("old_traces") / name]).traces
    assert (played.difference, played.ending, played.decisions) == ("", "closed", 3)


# Divergence


class Doubling(RaftReplica):
    """Duplicates all effects after its first commit."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        effects = super().step(event, now_ms)
        return 2 * effects if self.commit > 1 else effects


class Silent(RaftReplica):
    """Drops all effects after its first commit."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        effects = super().step(event, now_ms)
        return [] if self.commit > 1 else effects


class Failing(RaftReplica):
    """Raises on every read request."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        if type(event) is ReadRequest:
            raise ArithmeticError("no reading today")
        return super().step(event, now_ms)


def made_as(kind: type[RaftReplica]) -> Callable[[Origin, Signer, Verifier], RaftReplica]:
    def make(origin: Origin, signer: Signer, verifier: Verifier) -> RaftReplica:
        replica = replica_of(origin, signer, verifier)
        replica.__class__ = kind
        return replica

    return make


@pytest.mark.parametrize(
    ("kind", "words"),
    [
        (
            ForgetfulVoter,
            "event 2, the timer election, .*: effect 3 of 3 differs; replay gives a Persist",
        ),
        (
            Doubling,
            (
                "event 6, .* 500 ms .* has 2 effects, but the trace has 1; "
                "the first extra one is a Decide at 2"
            ),
        ),
        (Silent, "event 6, a Persisted, .*: has 0 effects, but the trace has 1"),
        (Failing, "event 7, a ReadRequest, .*: raises ArithmeticError: no reading today"),
    ],
)
def test_a_changed_replica_reports_its_first_divergence(
    tmp_path: Path, kind: type[RaftReplica], words: str
) -> None:
    node = Alone(tmp_path)
    node.decide(b"block")
    node.give(ReadRequest(2))
    result = replay([node.close()], made_as(kind))
    assert not result.is_good
    (played,) = result.traces
    assert re.match(words, played.difference)
    assert result.unwatched == "a deviates from its trace"


def test_other_timing_shows_at_the_start(tmp_path: Path) -> None:
    node = Alone(tmp_path)
    node.decide(b"block")

    def slower(origin: Origin, signer: Signer, verifier: Verifier) -> RaftReplica:
        return replica_of(msgspec.structs.replace(origin, one_way_ms=50), signer, verifier)

    (played,) = replay([node.close()], slower).traces
    assert played.difference == (
        "event 1, the start, 0 ms after the first: effect 1 of 1 differs; replay gives a SetTimer"
    )
    assert played.events == 1


def test_another_last_state_shows(tmp_path: Path) -> None:
    node = Alone(tmp_path)
    node.decide(b"block")
    path = node.close()
    origin, (*steps, _) = read_frames(path)
    rewrite(path, origin, [*steps, End(bytes(32))])
    result = replay([path])
    assert not result.is_good
    assert result.traces[0].difference == f"at the end: the recorded state is {bytes(32).hex()}"
    assert result.traces[0].state == RAFT.state_hash(node.replica)


def test_a_recorded_crash_is_reproduced(tmp_path: Path) -> None:
    node = Alone(tmp_path, make=Failing)
    node.decide(b"block")
    with pytest.raises(ArithmeticError):
        node.give(ReadRequest(2))
    path = node.close()
    (played,) = replay([path], made_as(Failing)).traces
    assert (played.ending, played.difference) == ("ArithmeticError: no reading today", "")
    (played,) = replay([path]).traces
    assert played.ending == "its host could not finish the last step"


# Invariants across traces


def test_two_leaders_of_one_term_are_a_violation(tmp_path: Path) -> None:
    """Each trace on its own matches its recording."""
    files = []
    for name in ("a", "b"):
        node = Alone(tmp_path / name, name)
        node.decide(b"block of " + name.encode())
        files.append(node.close())
    result = replay(files)
    assert not result.is_good
    assert [played.difference for played in result.traces] == ["", ""]
    assert result.violation == "one leader per term: both a and b were elected in term 1"


def test_decisions_are_compared_also_where_traces_are_missing(tmp_path: Path) -> None:
    files = []
    for name in ("a", "b"):
        node = Alone(tmp_path / name, name, contacts="abc")
        node.decide(b"block of " + name.encode())
        files.append(node.close())
    result = replay(files)
    assert result.unwatched == "no trace of c"
    assert result.violation == "b decides a different block than the others at height 2"


def test_invariants_are_checked_when_a_trace_matches(tmp_path: Path) -> None:
    """This replica does not persist votes, either when recorded or when replayed."""
    node = Alone(tmp_path, make=ForgetfulVoter)
    node.decide(b"block")
    result = replay([node.close()], made_as(ForgetfulVoter))
    assert result.traces[0].difference == ""
    assert result.violation.startswith("votes are durable: the vote of a for a in term 1")
    assert not result.is_good


def test_without_a_restart_messages_are_missing(company: Path) -> None:
    result = replay([file for file in trace_files(company) if file.name == "trace"])
    assert result.is_good
    assert "which no trace has sent" in result.unwatched


def test_a_trace_that_begins_late_is_not_watched(company: Path) -> None:
    late = [file for file in trace_files(company) if file.name == "trace-1"]
    result = replay([*late, *(f for f in trace_files(company) if f.parent != late[0].parent)])
    assert result.is_good
    name = late[0].parent.name
    assert result.unwatched == f"the first trace of {name} does not begin with an empty log"


def test_traces_of_different_chains_are_not_mixed(tmp_path: Path) -> None:
    files = []
    for name, chain in (("a", b"c" * 32), ("b", b"d" * 32)):
        node = Alone(tmp_path / name, name, chain=chain)
        node.decide()
        files.append(node.close())
    with pytest.raises(InputError, match=r"b/trace: belongs to a different chain than .*a/trace"):
        replay(files)


# Files


def test_traces_are_found_in_their_order(tmp_path: Path) -> None:
    for name in ("trace-10", "trace-2", "trace", "trace-2.old", "raft.wal"):
        (tmp_path / name).touch()
    assert [file.name for file in trace_files(tmp_path)] == ["trace", "trace-2", "trace-10"]
    assert trace_files(tmp_path / "raft.wal") == [tmp_path / "raft.wal"]
    with pytest.raises(InputError, match="is not a trace"):
        replay([tmp_path / "trace"])
    with pytest.raises(InputError, match="nowhere: contains no trace"):
        trace_files(tmp_path / "nowhere")
    with pytest.raises(InputError, match="cannot be read: Is a directory"):
        replay([tmp_path])
