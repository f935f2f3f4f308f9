"""An idle replica sends and records nothing, and still reacts at once to work."""

import asyncio
from types import SimpleNamespace

import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.support.waiting import run_on_idle_clock
from tests.unit.node.replica.engine_rig import OTHER, turn
from tests.unit.node.replica.hosts import FIRST, NAMES, Cluster
from tests.unit.node.replica.ledgers import block_of

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.protocol import Origin
from gridpact.consensus.raft.messages import Append
from gridpact.consensus.state_machine import Decide, Overdue, Propose
from gridpact.node.replica import host, ticks
from gridpact.node.replica.idle_timers import IdleTimers


@pytest.fixture(autouse=True)
def _use_the_loop_clock(monkeypatch):
    monkeypatch.setattr(host, "_now_ms", lambda: round(asyncio.get_running_loop().time() * 1000))


async def advance(seconds: float, step_s: float = 0.002) -> None:
    for _ in range(round(seconds / step_s)):
        asyncio.get_running_loop().advance(step_s)
        await turn()


@pytest.fixture
def on_idle_raft(tmp_path):
    """Run a test on three Raft hosts that have been idle for an hour."""

    async def run(test):
        cluster = Cluster(tmp_path)
        for station in cluster.stations.values():
            station.host.idle_timers = IdleTimers(ENGINES["raft"].idle_timers, after_ms=400)
        cluster.start()
        try:
            leader = await cluster.leader()
            await advance(0.6)
            before = measure(cluster)
            await advance(3600, step_s=60)
            assert measure(cluster) == before
            await test(cluster, leader, *(cluster[name] for name in NAMES if name != leader.name))
        finally:
            cluster.close()

    return lambda test: run_on_idle_clock(run(test))


def measure(cluster: Cluster) -> list[tuple[int, int]]:
    """Return each host's number of messages and records, and the size of its trace."""
    return [(len(s.calls), s.recorder.path.stat().st_size) for s in cluster.stations.values()]


def test_an_idle_raft_leader_commits_at_once_and_keeps_its_term(on_idle_raft):
    async def test(cluster, leader, follower, _):
        term = leader.replica.term
        leader.host.feed(Propose(1, b"work"))
        await advance(0.004)
        assert any(isinstance(o, Decide) and o.payload == b"work" for o in follower.told())
        await advance(0.6)
        before = measure(cluster)
        await advance(60, step_s=1)
        assert measure(cluster) == before
        assert (follower.replica.term, follower.replica.leader) == (term, leader.name)

    on_idle_raft(test)


def test_a_follower_that_wakes_alone_causes_no_election(on_idle_raft):
    async def test(cluster, leader, follower, _):
        term = leader.replica.term
        follower.host.wake()
        await advance(1)
        leaders = {(s.replica.term, s.replica.leader) for s in cluster.stations.values()}
        assert leaders == {(term, leader.name)}

    on_idle_raft(test)


def test_work_at_one_follower_replaces_a_leader_that_died_while_idle(on_idle_raft):
    async def test(cluster, leader, follower, other):
        cluster.remove(leader.name)
        follower.host.wake()
        await advance(0.25)  # an election timeout is at most 0.1 s
        assert follower.replica.leader == other.replica.leader
        assert follower.replica.leader in (follower.name, other.name)

    on_idle_raft(test)


def test_idle_followers_elect_again_after_their_leader_has_stepped_down(on_idle_raft):
    async def test(cluster, leader, *_):
        term = leader.replica.term
        deliver, leader.deliver = leader.deliver, lambda _peer, _data: None
        leader.host.wake()
        await advance(0.08)  # The leader hears no quorum for an election timeout.
        assert leader.replica.leader == ""
        leader.deliver = deliver
        await advance(0.35)
        [(new_term, name)] = {(s.replica.term, s.replica.leader) for s in cluster.stations.values()}
        assert new_term > term
        assert name in NAMES

    on_idle_raft(test)


def test_heartbeats_and_nothing_else_from_the_leader_leave_a_follower_idle(on_idle_raft):
    async def test(_cluster, leader, follower, other):
        term, log = leader.replica.term, leader.replica.log
        heartbeat = Append(term, log.last_index, log.last_term, [], log.last_index, 0)
        follower.deliver = other.deliver = lambda _peer, _data: None  # The leader sleeps on.
        follower.hear(leader.name, heartbeat)
        other.host.receive(leader.name, b"not a frame")
        await advance(0.25)
        assert (follower.replica.leader, other.replica.leader) == (leader.name, "")

    on_idle_raft(test)


@pytest.mark.parametrize("name", ["pbft", "improved-pbft", "score-dpos", "ea-dpos"])
def test_polls_for_missed_blocks_end_while_idle_and_resume_on_news(name):
    async def test():
        protocol, sent = protocol_of(name), []
        origin = Origin(name, CHAIN, "b", 1, list(NAMES), 1, protocol.recover(FIRST, [])[0])
        replica = protocol.replica(origin, KeyedHash("b"), KeyedHash())
        records = SimpleNamespace(persist=lambda _: None)
        view = protocol.view(replica)
        idle = host.Host(replica, view, records, lambda peer, _: sent.append(peer), lambda _: None)
        idle.idle_timers = IdleTimers(ENGINES[name].idle_timers)
        idle.start()
        await advance(60, step_s=0.5)
        sent.clear()
        await advance(3600, step_s=10)
        assert sent == []
        idle.wake()
        await turn()
        assert sorted(sent) == ["a", "c"]
        idle.stop()

    run_on_idle_clock(test())


def test_an_idle_engine_does_not_tick_until_a_transaction_arrives(run):
    async def work(rig):
        rig.follow()
        rig.decide(block_of(rig.ledger, rig.bench.register("ann")))
        await advance(5, step_s=ticks.TICK_S)
        wakes = rig.wakes
        await advance(3 * ticks.IDLE_TICK_S, step_s=ticks.TICK_S)
        assert (rig.wakes, rig.fed, rig.sent) == (wakes, [], [])
        bob = rig.bench.register("bob")
        await rig.submit(bob)
        assert (rig.wakes, rig.offers()) == (wakes + 1, [(OTHER, [bob])])
        await advance(ticks.TICK_S, step_s=ticks.TICK_S)
        assert rig.fed == [Overdue()]

    run(work)
