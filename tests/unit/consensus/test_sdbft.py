"""SDBFT in the simulator: exact message counts, leader rotation and tolerated faults.

The tests use the same `World` that drives Raft. The last one shows a gap of our reading: one
Byzantine delegate of three forks the chain if the application accepts two blocks.
"""

from hashlib import sha256
from random import Random

import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, begin, connect_hosts, propose

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import Framing
from gridpact.consensus.sdbft import SdbftMessage, SdbftReplica, recover
from gridpact.consensus.sdbft.messages import (
    Answer,
    Approval,
    LeaderChange,
    Proposal,
    Publication,
    Question,
)
from gridpact.consensus.sdbft.records import first_start
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Effect,
    Overdue,
    Propose,
    Received,
    Send,
    SetTimer,
    TimerFired,
)
from gridpact.lab.simulator.clients import ClosedClients
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.faults import TRAPS, Action, arrange
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.world import World

PATIENCE_MS = 5_000


class CommitRecorder:
    """Records each host's committed payloads by height."""

    def __init__(self) -> None:
        self.by_host: dict[str, dict[int, bytes]] = {}

    def on_decide(self, host: Host, effect: Decide) -> None:
        self.by_host.setdefault(host.name, {})[effect.height] = effect.payload

    def on_read_ready(self, host: Host, effect: object) -> None: ...

    def on_refuse(self, host: Host, effect: object) -> None: ...


def world_of(count: int, seed: int = 1) -> tuple[World, CommitRecorder]:
    """Return started, idle delegates `a`, `b`, ... and a record of their commits."""
    names = [chr(ord("a") + number) for number in range(count)]
    members = configuration_of(0, dict.fromkeys(names, 1))

    def make(host: Host, _random: Random) -> SdbftReplica:
        stored = recover(members, host.disk.records)
        framing = Framing[SdbftMessage](
            CHAIN, host.name, SdbftMessage, KeyedHash(host.name), KeyedHash()
        )
        return SdbftReplica(host.name, stored, PATIENCE_MS, framing)

    world = connect_hosts(names, make, seed)
    world.clients = commits = CommitRecorder()
    begin(world)
    return world, commits


@pytest.mark.parametrize("count", [1, 3, 4, 7])
def test_a_block_takes_three_messages_for_each_other_delegate(count: int) -> None:
    """Source: [AEPS22], 2.2: O(K) messages; here 3 (n - 1) exactly."""
    world, seen = world_of(count)
    for number in range(1, 2 * count + 1):
        before, leader = world.messages, world.leader()
        assert leader is world.hosts[(number - 1) % count]
        propose(world, b"block %d" % number)
        assert world.messages - before == 3 * (count - 1)
    blocks = {number: b"block %d" % number for number in range(1, 2 * count + 1)}
    assert seen.by_host == {host.name: blocks for host in world.hosts}


def test_a_crashed_follower_does_not_block_commits_and_catches_up() -> None:
    world, seen = world_of(3)
    world.crash(world.hosts[2])
    propose(world, b"one")
    propose(world, b"two")
    world.start(world.hosts[2])
    world.run(world.now_us + SECOND_US)
    assert seen.by_host["c"] == {1: b"one", 2: b"two"}
    propose(world, b"three")
    assert {len(blocks) for blocks in seen.by_host.values()} == {3}


def test_a_delegate_that_starts_disconnected_retries_on_an_idle_network() -> None:
    world, seen = world_of(3)
    world.crash(world.hosts[2])
    propose(world, b"one")
    arrange(world, [Action(world.now_us, world.now_us + 10 * SECOND_US, "partition", (4,))])
    world.run(world.now_us + 1)
    world.start(world.hosts[2])
    world.run(world.now_us + 9 * SECOND_US)
    assert "c" not in seen.by_host
    world.run(world.now_us + 10 * SECOND_US)
    assert seen.by_host["c"] == {1: b"one"}
    before = world.messages
    propose(world, b"two")
    world.run(world.now_us + 3600 * SECOND_US)
    assert world.messages - before == 6, "nobody asks once all have decided together"


def test_a_crashed_leader_is_replaced_once_transactions_are_overdue() -> None:
    world, seen = world_of(3)
    world.crash(world.hosts[0])
    world.run(world.now_us + 60 * SECOND_US)
    assert world.hosts[1].replica.leader == "a", "nobody misses anything"
    world.step(world.hosts[2], Overdue())
    world.run(world.now_us + 60 * SECOND_US)
    assert world.leader() is world.hosts[1]
    propose(world, b"block")
    assert seen.by_host == {"b": {1: b"block"}, "c": {1: b"block"}}


def test_a_restarted_leader_does_not_propose_twice_in_a_turn() -> None:
    """It has lost the block that it approved, but peers may hold its signature."""
    world, seen = world_of(3)
    leader = world.hosts[0]
    world.step(leader, Propose(1, b"lost"))
    world.run(world.now_us + 900)
    world.crash(leader)
    world.start(leader)
    assert not leader.replica.may_propose
    world.run(world.now_us + 60 * SECOND_US)
    propose(world, b"next")
    assert all(blocks[max(blocks)] == b"next" for blocks in seen.by_host.values())
    assert len({tuple(blocks.items()) for blocks in seen.by_host.values()}) == 1


def test_a_delegate_behind_the_snapshot_receives_it() -> None:
    world, seen = world_of(3)
    world.crash(world.hosts[2])
    for number in range(4):
        propose(world, b"%d" % number)
        if world.leader() is None or world.leader().name == "c":
            world.step(world.hosts[0], Overdue())
            world.run(world.now_us + 60 * SECOND_US)
    for host in world.hosts[:2]:
        world.step(host, Compact(3, b"three blocks"))
    world.start(world.hosts[2])
    world.run(world.now_us + SECOND_US)
    assert world.hosts[2].replica.base.data == b"three blocks"
    assert seen.by_host["c"] == {4: b"3"}


def test_an_invalid_block_changes_the_leader_at_once() -> None:
    """Source: [AEPS22], 3.3, case 2: the altered result is rejected."""
    world, seen = world_of(3)
    honest = world.validate
    world.validate = lambda host, data: (
        honest(host, data) if host.name == "a" or data == b"good" else b""
    )
    propose(world, b"altered")
    assert seen.by_host == {}
    assert world.leader() is world.hosts[1]
    propose(world, b"good")
    assert seen.by_host == {host.name: {1: b"good"} for host in world.hosts}


def test_an_orphan_block_does_not_stop_the_chain() -> None:
    """Its parent never arrives, so no application ever finishes validating it."""
    world, seen = world_of(3)
    honest = world.validate
    world.validate = lambda host, data: honest(host, data) if data == b"good" else None
    propose(world, b"floating")
    world.run(world.now_us + 30 * SECOND_US)
    assert world.leader() is not world.hosts[0]
    propose(world, b"good")
    assert seen.by_host == {host.name: {1: b"good"} for host in world.hosts}


@pytest.mark.parametrize(("judge_s", "changes"), [(4, 0), (12, 1), (25, 2)])
def test_slow_validation_extends_the_timeout(judge_s: int, changes: int) -> None:
    """Delegates exclude their own validation time, and give each next leader more time."""
    world, seen = world_of(3)
    world.validation_us = judge_s * SECOND_US
    leaders = []
    while not seen.by_host:
        leader = world.leader()
        assert leader is not None
        leaders.append(leader.name)
        world.step(leader, Propose(1, b"long"))
        world.run(world.now_us + 60 * SECOND_US)
    assert seen.by_host == {host.name: {1: b"long"} for host in world.hosts}
    assert leaders == ["a", "b", "c"][: changes + 1]


def run_under_crashes(seed: int) -> int:
    """Run clients while delegates crash one at a time, some in the middle of leading.

    The network is synchronous, as the protocol assumes: the timeout exceeds the time that a block
    can take.

    Returns:
        The number of acknowledged requests.

    Raises:
        Violation: Delegates or clients observed different orders.
    """
    world, _ = world_of(3, seed)
    checker = DecisionChecker()
    world.checker, world.compact_every = checker, 7
    clients = ClosedClients(
        world,
        checker,
        count=4,
        think_us=200_000,
        patience_us=40 * SECOND_US,
        reads=0.0,
        payload_bytes=16,
    )
    world.clients = clients
    begun_us, down_us = world.now_us, 8 * SECOND_US

    def fault(at_us: int) -> Action:
        if world.random.random() < 0.5:
            away = ("crash", (world.random.randrange(3), 1000))
        else:
            away = ("leader", (world.random.choice(TRAPS[:-1]),))
        return Action(at_us, at_us + down_us // 2, *away)

    arrange(world, map(fault, range(begun_us + down_us, begun_us + 20 * down_us, down_us)))

    def miss(_: object) -> None:
        for host in list(world.up()):
            if host.pending:
                world.step(host, Overdue())
        world.at(world.now_us + SECOND_US, miss)

    miss(None)
    world.run(begun_us + 24 * down_us)
    clients.stopped = True
    world.run(begun_us + 30 * down_us)
    clients.check()
    assert {host.count for host in world.hosts} == {len(checker.heights)}
    return clients.acknowledged


@pytest.mark.parametrize("seed", range(12))
def test_clients_see_one_order_while_delegates_crash(seed: int) -> None:
    assert run_under_crashes(seed) > 20


def run_partitioned_leader() -> list[bytes]:
    """Let a partitioned leader and then its successor propose, and return the commits."""
    world, _ = world_of(3)
    world.checker = checker = DecisionChecker()
    first, second, _ = world.hosts
    arrange(world, [Action(world.now_us, world.now_us + 20 * SECOND_US, "partition", (1,))])
    world.run(world.now_us + 1)
    world.step(first, Propose(1, b"alone"))
    world.step(second, Overdue())
    world.run(world.now_us + 15 * SECOND_US)  # its own timeout, and then that of the third
    assert second.replica.may_propose
    world.step(second, Propose(1, b"together"))
    world.run(world.now_us + 60 * SECOND_US)
    return checker.payloads


def test_a_partitioned_leader_commits_nothing() -> None:
    assert run_partitioned_leader() == [b"together"]


def test_mutant_that_commits_with_one_signature_forks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SdbftReplica, "enough", staticmethod(lambda count, _: count > 0))
    with pytest.raises(Violation, match="state machine agreement"):
        run_partitioned_leader()


MEMBERS = configuration_of(0, {"a": 1, "b": 1, "c": 1})
FRAMINGS = {
    name: Framing[SdbftMessage](CHAIN, name, SdbftMessage, KeyedHash(name), KeyedHash())
    for name in "abc"
}


def delegate(name: str) -> SdbftReplica:
    """Return a started delegate whose peers are played by the test."""
    replica = SdbftReplica(name, first_start(MEMBERS), 1_000, FRAMINGS[name])
    replica.start(0)
    return replica


def deliver(replica: SdbftReplica, peer: str, message: SdbftMessage) -> list[Effect]:
    return replica.step(Received(peer, FRAMINGS[peer].seal(message, replica.name)), 1)


def signatures(signers: str, approval: Approval) -> list[tuple[str, bytes]]:
    """Return these delegates' signatures of an approval for the first leader."""
    return [(name, FRAMINGS[name].signature(approval, "a")) for name in signers]


def test_only_a_majority_of_requests_changes_the_leader() -> None:
    replica = delegate("c")
    for turn in (0, 0, 7):
        deliver(replica, "b", LeaderChange(1, turn))
    assert replica.turn == 0
    deliver(replica, "a", LeaderChange(1, 3))
    assert replica.turn == 4


def test_a_lone_dissenter_stays_in_its_turn_and_repeats_its_request() -> None:
    replica = delegate("b")
    replica.step(Overdue(), 1)
    for _ in range(2):
        effects = replica.step(TimerFired("patience"), 2)
        assert [effect.peer for effect in effects if isinstance(effect, Send)] == ["a", "c"]
        assert [effect.timer for effect in effects if isinstance(effect, SetTimer)] == ["patience"]
        assert (replica.turn, replica.may_propose) == (0, False)


def test_a_repeated_request_for_an_earlier_turn_starts_the_timer() -> None:
    """Its sender missed the leader change, and needs a further request to follow."""
    replica = delegate("c")
    deliver(replica, "a", LeaderChange(1, 0))
    replica.step(TimerFired("patience"), 2)
    assert replica.turn == 1
    assert deliver(replica, "b", LeaderChange(1, 0)) == []
    assert deliver(replica, "b", LeaderChange(1, 0)) == [SetTimer("patience", 2_000)]


def test_requests_do_not_outlast_a_commit() -> None:
    replica = delegate("c")
    deliver(replica, "b", LeaderChange(1, 7))
    approval = Approval(1, 0, sha256(b"one").digest(), b"block")
    deliver(replica, "a", Answer(1, 0, b"one", b"block", signatures("ab", approval)))
    deliver(replica, "a", LeaderChange(2, 1))
    assert (replica.height, replica.turn) == (1, 1)


def test_a_late_commit_discards_the_next_turns_proposal() -> None:
    """A delegate that has moved on to the next leader resumes from the commit."""
    replica = delegate("c")
    replica.step(Overdue(), 1)
    replica.step(TimerFired("patience"), 2)
    deliver(replica, "b", Proposal(1, 1, b"of the next turn"))
    assert (replica.turn, replica.proposal) == (1, b"of the next turn")
    approval = Approval(1, 0, sha256(b"one").digest(), b"block")
    effects = deliver(replica, "a", Answer(1, 0, b"one", b"block", signatures("ab", approval)))
    assert [effect.payload for effect in effects if isinstance(effect, Decide)] == [b"one"]
    assert (replica.height, replica.turn, replica.proposal) == (1, 1, b"")


def test_a_proposal_that_overtakes_a_commit_is_requested_again() -> None:
    """Messages of different leaders are unordered, and the network may then fall idle."""
    replica = delegate("c")
    first = Approval(1, 0, sha256(b"one").digest(), b"block")
    deliver(replica, "a", Proposal(1, 0, b"one"))
    deliver(replica, "b", Proposal(2, 1, b"two"))
    publication = Publication(1, 0, first.digest, b"block", signatures("ab", first))
    requests = [effect for effect in deliver(replica, "a", publication) if isinstance(effect, Send)]
    framing = FRAMINGS["b"]
    assert [(send.peer, framing.open("c", send.data, "abc")) for send in requests] == [
        ("b", Question(2, 1))
    ]


def test_one_byzantine_delegate_of_three_forks_the_chain() -> None:
    """Two majorities may share only the Byzantine delegate, and both of its blocks are valid."""
    decided = {}
    for name, payload in (("b", b"one"), ("c", b"other")):
        approval = Approval(1, 0, sha256(payload).digest(), b"block")
        signed = signatures(f"a{name}", approval)
        replica = delegate(name)
        deliver(replica, "a", Proposal(1, 0, payload))
        effects = deliver(replica, "a", Publication(1, 0, approval.digest, b"block", signed))
        decided[name] = [effect.payload for effect in effects if isinstance(effect, Decide)]
    assert decided == {"b": [b"one"], "c": [b"other"]}
