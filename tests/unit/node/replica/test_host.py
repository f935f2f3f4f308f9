"""The host of a replica: its effects and their order."""

import asyncio
from collections.abc import Callable
from pathlib import Path

import pytest
from tests.support.raft_harness import framing
from tests.support.waiting import HANG_S
from tests.unit.node.replica.hosts import (
    FIRST,
    Cluster,
    Station,
    entry,
    find_premature_sends,
    leadership,
)

from gridpact.consensus.raft import Role
from gridpact.consensus.raft.messages import (
    Append,
    AppendReply,
    InstallSnapshot,
    VoteReply,
    VoteRequest,
)
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Finality,
    Persist,
    Persisted,
    Propose,
    ReadReady,
    ReadRequest,
    Received,
    Restore,
    TimerFired,
)
from gridpact.core.errors import GridpactError, StoreError
from gridpact.node.replica import host as host_module
from gridpact.node.replica.host import ANNOUNCE, Host
from gridpact.node.signer import SignerRefusedError

Run = Callable[[Callable[[Station], None]], None]


class Clock:
    """A millisecond clock that the test advances."""

    def __init__(self) -> None:
        self.now_ms = 1_000_000

    def __call__(self) -> int:
        return self.now_ms


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(host_module, "_now_ms", clock)
    return clock


@pytest.fixture
def station(tmp_path: Path, clock: Clock) -> Run:
    """Run a test on one started host; the test supplies its peers and its clock."""

    def run_test(work: Callable[[Station], None]) -> None:
        async def whole() -> None:
            node = Station(tmp_path / "a")
            node.host.start()
            try:
                work(node)
            finally:
                node.close()

        asyncio.run(whole())

    return run_test


def stand(node: Station, clock: Clock) -> None:
    """Fire the election timeout, then grant one pre-vote and one vote."""
    clock.now_ms += 1_000
    node.host.feed(TimerFired("election"))
    node.hear("b", VoteReply(node.replica.term + 1, granted=True, trial=True))
    assert node.replica.role is Role.CANDIDATE


def lead(node: Station, clock: Clock) -> None:
    stand(node, clock)
    term = node.replica.term
    node.hear("b", VoteReply(term, granted=True, trial=False))
    node.hear("b", AppendReply(term, accepted=True, index=node.replica.log.last_index, question=0))
    assert node.host._leadership == leadership(term, "a", ready=True)


def kinds(calls: list[tuple[str, object]]) -> list[str]:
    return [kind for kind, _ in calls]


# Order


def test_vote_is_in_the_log_and_the_sign_state_before_it_is_sent(station: Run) -> None:
    def work(node: Station) -> None:
        calls = node.hear("b", VoteRequest(1, 0, 0, trial=False, asked_to=False))
        assert kinds(calls) == ["append", "advance", "send", "tell"]
        assert calls[1][1] == (1, "b", 0)
        assert calls[2][1] == ("b", VoteReply(1, granted=True, trial=False))

    station(work)


def test_entries_are_in_the_log_and_the_sign_state_before_the_acknowledgement(station: Run) -> None:
    def work(node: Station) -> None:
        calls = node.follow("b", entries=2)
        first = kinds(calls).index("send")
        assert "append" in kinds(calls[:first])
        assert calls[first - 1] == ("advance", (1, "", 2))
        assert calls[first][1] == ("b", AppendReply(1, accepted=True, index=2, question=0))
        assert node.told() == [
            Decide(1, b"entry 1", Finality.CRASH),
            Decide(2, b"entry 2", Finality.CRASH),
            leadership(1, "b", ready=False),
        ]

    station(work)


def test_a_candidate_asks_for_votes_once_its_own_is_durable(station: Run, clock: Clock) -> None:
    def work(node: Station) -> None:
        before = len(node.calls)
        stand(node, clock)
        calls = node.calls[before:]
        asked = calls.index(("send", ("b", VoteRequest(1, 0, 0, trial=False, asked_to=False))))
        assert ("advance", (1, "a", 0)) in calls[:asked]

    station(work)


def test_leader_replicates_entries_before_persisting_them(station: Run, clock: Clock) -> None:
    """Replication and persistence overlap; the leader counts itself only after its sync."""

    def work(node: Station) -> None:
        lead(node, clock)
        before = len(node.calls)
        node.host.feed(Propose(1, b"block"))
        # nothing is sent to c, which has not reported its last index yet
        assert kinds(node.calls[before:]) == ["send", "append", "advance", "tell"]
        term, index = node.replica.term, node.replica.log.last_index
        calls = node.hear("c", AppendReply(term, accepted=True, index=index, question=0))
        assert calls[0] == ("tell", Decide(index, b"block", Finality.CRASH, acknowledged=("c",)))

    station(work)


class LatePersistHost(Host):
    """A mutant that persists its records late."""

    def _persist(self, effect: Persist) -> None:
        asyncio.get_running_loop().call_soon(super()._persist, effect)


class SignerlessHost(Host):
    """A mutant that does not advance the signer."""

    def _persist(self, effect: Persist) -> None:
        self.records._wal.append(effect.records)


@pytest.mark.parametrize("host_type", [Host, LatePersistHost, SignerlessHost])
def test_no_message_is_sent_before_log_and_signer_are_durable(
    tmp_path: Path, host_type: type[Host]
) -> None:
    """Three hosts elect, commit, lose one host and elect again; the mutants are detected."""

    async def work() -> None:
        company = Cluster(tmp_path, host_type)
        stations = list(company.stations.values())
        company.start()
        leader = await company.leader()
        for number in range(5):
            leader.host.feed(Propose(number, b"block %d" % number))
        await company.until(lambda: all(count_commits(node) == 5 for node in stations))
        company.remove(leader.name)
        other = await company.leader()
        assert other is not leader
        stations.append(company.restart(leader.name))
        other.host.feed(Propose(9, b"last"))
        await company.until(
            lambda: all(count_commits(node) == 6 for node in company.stations.values())
        )
        company.close()
        violations = [
            text for node in stations for text in find_premature_sends(node.begun, node.calls)
        ]
        assert bool(violations) == (host_type is not Host), "\n".join(violations[:5])

    asyncio.run(work())


def count_commits(node: Station) -> int:
    return sum(isinstance(told, Decide) for told in node.told())


def test_restarted_host_recovers_from_its_log(tmp_path: Path) -> None:
    async def work() -> None:
        node = Station(tmp_path / "a")
        node.host.start()
        node.follow("b", entries=3)
        node.host.feed(Compact(2, b"snapshot of 2"))
        node.close()
        again = Station(tmp_path / "a")
        assert (again.begun.term, again.begun.index) == (1, 3)
        again.host.start()
        assert again.told() == [Restore(2, b"snapshot of 2"), leadership(1, "", ready=False)]
        again.hear("b", Append(1, 3, 1, [], 3, 0))
        assert Decide(3, b"entry 3", Finality.CRASH) in again.told()
        again.close()

    asyncio.run(work())


def test_log_is_compacted_after_the_signer_advances(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("gridpact.node.replica.wal.REWRITE_BYTES", 1)

    async def work() -> None:
        node = Station(tmp_path / "a")
        node.host.start()
        node.follow("b", entries=9)
        node.host.feed(Compact(8, b"snapshot of 8"))
        node.hear("b", InstallSnapshot(1, 20, 1, FIRST, b"snapshot of 20", 0))
        assert Restore(20, b"snapshot of 20") in node.told()
        node.close()
        again = Station(tmp_path / "a")
        assert len(again.wal.path.read_bytes()) < 200
        assert (again.replica.log.snapshot.index, again.replica.term) == (20, 1)
        again.close()

    asyncio.run(work())


# Failure


@pytest.mark.parametrize("who", ["disk", "signer"])
def test_nothing_is_sent_after_a_disk_or_signer_failure(station: Run, who: str) -> None:
    """The in-memory state is not durable, so it must never be acknowledged."""

    def work(node: Station) -> None:
        node.follow("b", entries=1)
        if who == "disk":
            node.wal.error = StoreError("full")
        else:
            node.refused = SignerRefusedError("refused here")
        before = list(node.calls)
        with pytest.raises(GridpactError, match=r"full|refused here"):
            node.hear("b", Append(1, 1, 1, [entry(2, 1)], 1, 0))
        node.wal.error = node.refused = None
        after = node.calls[len(before) :]
        assert kinds(after) == ([] if who == "disk" else ["append"])
        assert node.hear("b", Append(1, 2, 1, [], 2, 0)) == []
        assert node.hear("c", VoteRequest(9, 9, 9, trial=False, asked_to=True)) == []
        node.host.feed(TimerFired("election"))
        node.host.feed(Propose(1, b"block"))
        assert node.calls == before + after
        assert node.host._timers == {}

    station(work)


def test_nothing_is_sent_after_stop(station: Run) -> None:
    """Connections are closed after the host, so frames may still arrive."""

    def work(node: Station) -> None:
        node.follow("b", entries=1)
        node.host.stop()
        before = list(node.calls)
        node.hear("b", Append(1, 1, 1, [entry(2, 1)], 1, 0))
        node.host.feed(TimerFired("election"))
        assert node.calls == before
        assert node.host._timers == {}

    station(work)


# Time


def test_timers_are_set_again_and_cancelled(station: Run, clock: Clock) -> None:
    def work(node: Station) -> None:
        first = node.host._timers["election"]
        node.hear("b", VoteRequest(1, 0, 0, trial=False, asked_to=False))
        second = node.host._timers["election"]
        assert first.cancelled()
        assert not second.cancelled()
        lead(node, clock)
        assert set(node.host._timers) - {ANNOUNCE} == {"heartbeat"}
        beat = node.host._timers["heartbeat"]
        node.hear("b", VoteReply(9, granted=False, trial=False))
        assert beat.cancelled()
        assert set(node.host._timers) - {ANNOUNCE} == {"election"}
        node.host.stop()
        assert node.host._timers == {}

    station(work)


def test_expired_timer_is_delivered_to_the_replica(tmp_path: Path) -> None:
    async def work() -> None:
        node = Station(tmp_path / "a")
        node.host.start()
        asked = asyncio.Event()
        node.deliver = lambda _peer, _data: asked.set()
        async with asyncio.timeout(HANG_S):
            await asked.wait()
        node.close()
        assert TimerFired("election") in [step.event for step in node.given()]
        assert {peer for peer, _ in node.sent()} == {"b", "c"}

    asyncio.run(work())


def test_leader_announces_a_commit_before_the_next_heartbeat(tmp_path: Path, clock: Clock) -> None:
    async def work() -> None:
        node = Station(tmp_path / "a")
        node.host.start()
        lead(node, clock)
        node.host.feed(Propose(1, b"block"))
        node.hear("b", AppendReply(1, accepted=True, index=2, question=0))
        assert count_commits(node) == 1
        node.host._timers["heartbeat"].cancel()  # only the announcement can inform the followers
        told = asyncio.Event()
        node.deliver = lambda _peer, _data: told.set()
        async with asyncio.timeout(HANG_S):
            await told.wait()
        beats = [(peer, said) for peer, said in node.sent()[-2:] if isinstance(said, Append)]
        assert {(peer, beat.commit) for peer, beat in beats} == {("b", 2), ("c", 2)}
        assert ANNOUNCE not in node.host._timers
        assert not node.host._timers["heartbeat"].cancelled()
        node.close()

    asyncio.run(work())


# Outputs


def test_leadership_is_reported_only_on_change(station: Run) -> None:
    def work(node: Station) -> None:
        node.follow("b")
        for _ in range(3):
            node.hear("b", Append(1, 0, 0, [], 0, 0))
        node.hear("c", Append(2, 0, 0, [], 0, 0))
        node.hear("c", Append(2, 0, 0, [], 0, 0))
        expected = [(1, "b"), (2, "c")]
        assert node.told() == [leadership(term, leader, ready=False) for term, leader in expected]

    station(work)


def test_leader_is_ready_when_its_whole_log_is_committed(station: Run, clock: Clock) -> None:
    def work(node: Station) -> None:
        stand(node, clock)
        node.hear("b", VoteReply(1, granted=True, trial=False))
        assert node.told()[-1] == leadership(1, "a", ready=False)
        node.hear("b", AppendReply(1, accepted=True, index=1, question=0))
        assert node.told()[-1] == leadership(1, "a", ready=True)
        node.host.feed(Propose(7, b"block"))
        assert node.told()[-1] == leadership(1, "a", ready=False)
        node.hear("c", AppendReply(1, accepted=True, index=2, question=0))
        assert node.told()[-2:] == [
            Decide(2, b"block", Finality.CRASH, acknowledged=("c",)),
            leadership(1, "a", ready=True),
        ]

    station(work)


def test_reads_are_answered_after_earlier_commits(station: Run, clock: Clock) -> None:
    def work(node: Station) -> None:
        lead(node, clock)
        node.host.feed(ReadRequest(5))
        asked = [m for _, m in node.sent() if isinstance(m, Append)][-1].question
        node.hear("b", AppendReply(1, accepted=True, index=1, question=asked))
        assert ReadReady(5, 1) in node.told()

    station(work)


def test_protocol_violation_is_counted_and_changes_nothing(
    station: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    lines: list[str] = []
    monkeypatch.setattr(host_module._log, "warning", lambda text, **_: lines.append(text))

    def work(node: Station) -> None:
        before = list(node.calls)
        for _ in range(host_module.SUSPECTS_LOGGED + 5):
            node.host.receive("b", b"no frame")
        node.host.receive("c", framing("b").seal(Append(1, 0, 0, [], 0, 0), "a"))
        assert node.host.suspected == host_module.SUSPECTS_LOGGED + 6
        assert len(lines) == host_module.SUSPECTS_LOGGED
        assert node.calls == before

    station(work)


def test_every_event_is_recorded_with_its_time(station: Run, clock: Clock) -> None:
    def work(node: Station) -> None:
        frame = framing("b").seal(VoteRequest(1, 0, 0, trial=False, asked_to=False), "a")
        node.host.receive("b", frame)
        started, received, persisted = [(step.now_ms, step.event) for step in node.given()]
        assert started == (clock.now_ms, None)
        assert received == (clock.now_ms, Received("b", frame))
        assert persisted == (clock.now_ms, Persisted(1))

    station(work)
