"""PBFT in the simulator: exact message counts, crashes and Byzantine leaders."""

from collections.abc import Callable, Iterable, Mapping
from hashlib import sha256

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.support.searches import seeds
from tests.unit.consensus.pbft_world import SECOND_US, Answers, Make, framing, propose, world_of

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.pbft import view_change
from gridpact.consensus.pbft.certificates import proof_bytes, start_of
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import (
    Certificate,
    Commit,
    NewView,
    PbftMessage,
    PrePrepare,
    Proof,
    Summary,
    ViewChange,
)
from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.pbft.records import Accepted, Entered, Left, Locked, record_bytes, recover
from gridpact.consensus.quorum import majority
from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import (
    Compact,
    Overdue,
    Propose,
    ReadRequest,
    Received,
    Suspect,
)
from gridpact.lab.simulator import Request
from gridpact.lab.simulator.byzantine import ByzantineReplica, equivocate
from gridpact.lab.simulator.clients import ClosedClients
from gridpact.lab.simulator.faults import TRAPS, Action, arrange
from gridpact.lab.simulator.host import Violation


@pytest.mark.parametrize("count", [1, 2, 4, 7])
def test_the_message_count_per_block_matches_the_paper(count: int) -> None:
    """Source: [CASTRO99], figure 1: pre-prepare, prepare, commit, without request and reply."""
    world, checker = world_of([chr(ord("a") + number) for number in range(count)])
    for number in range(3):
        before = world.messages
        propose(world, b"block %d" % number)
        others = count - 1
        assert world.messages - before == others + others * others + count * others
    assert checker.payloads == [b"block %d" % number for number in range(3)]
    assert {host.count for host in world.hosts} == {3}


def test_a_crashed_leader_is_replaced_once_transactions_are_overdue() -> None:
    world, checker = world_of("abcd")
    world.crash(world.hosts[0])
    world.run(world.now_us + 60 * SECOND_US)
    assert {host.replica.leader for host in world.up()} == {"a"}, "nobody misses anything"
    world.step(world.hosts[2], Overdue())
    world.run(world.now_us + 20 * SECOND_US)
    assert {host.replica.leader for host in world.up()} == {"b"}
    propose(world, b"block")
    assert checker.payloads == [b"block"]
    world.start(world.hosts[0])
    world.run(world.now_us + SECOND_US)
    assert (world.hosts[0].count, world.hosts[0].replica.leader) == (1, "b")


def test_an_idle_leader_keeps_its_view_with_an_empty_block() -> None:
    """A replica with overdue transactions cannot tell an idle leader from a crashed one."""
    world, checker = world_of("abcd")
    world.step(world.hosts[2], Overdue())
    world.run(world.now_us + 60 * SECOND_US)
    assert {host.replica.term for host in world.hosts} == {0}
    propose(world, b"block")
    assert checker.payloads == [b"block"]


def test_a_deposed_leader_serves_no_stale_read() -> None:
    world, checker = world_of("abcd")
    world.clients = answers = Answers()
    first, second = world.hosts[:2]
    world.step(first, ReadRequest(1))
    world.run(world.now_us + SECOND_US)
    assert answers.ready_at == ["a"]
    arrange(world, [Action(world.now_us, world.now_us + 60 * SECOND_US, "partition", (1,))])
    world.run(world.now_us + 1)
    world.step(second, Overdue())
    world.run(world.now_us + 20 * SECOND_US)
    world.step(second, Propose(2, b"unseen"))
    world.run(world.now_us + SECOND_US)
    assert checker.payloads == [b"unseen"]
    assert first.replica.leader == "a", "as far as it knows"
    world.step(first, ReadRequest(3))
    world.run(world.now_us + SECOND_US)
    assert answers.ready_at == ["a"]


def test_a_replica_that_missed_the_last_block_polls_for_it() -> None:
    """The network is idle, so no later message reveals the gap."""
    world, _ = world_of("abcd")
    propose(world, b"first")
    arrange(world, [Action(world.now_us, world.now_us + SECOND_US, "partition", (8,))])
    world.run(world.now_us + 1)
    propose(world, b"last")
    assert [host.count for host in world.hosts] == [2, 2, 2, 1]
    world.run(world.now_us + 30 * SECOND_US)
    assert [host.count for host in world.hosts] == [2, 2, 2, 2]


def test_an_invalid_block_causes_a_view_change() -> None:
    world, checker = world_of("abcd")
    honest = world.validate
    world.validate = lambda host, data: (
        honest(host, data) if host.name == "a" or data != b"bad" else b""
    )
    propose(world, b"bad")
    world.run(world.now_us + 20 * SECOND_US)
    assert checker.payloads == []
    assert {host.replica.leader for host in world.hosts} == {"b"}
    propose(world, b"good")
    assert checker.payloads == [b"good"]


def run_under_faults(
    seed: int,
    kinds: tuple[str, ...],
    names: str = "abcd",
    byzantine: Mapping[str, Make] | None = None,
) -> int:
    """Run clients under crashes and network faults, then heal and check progress.

    Args:
        seed: Seed of all randomness.
        kinds: The kinds of fault to inject.
        names: Host names. A repeated name runs two instances with one key.
        byzantine: See `world_of`.

    Returns:
        The number of acknowledged requests.

    Raises:
        Violation: Hosts or clients observed different orders.
    """
    world, checker = world_of(names, seed, byzantine=byzantine)
    world.compact_every = 7
    clients = ClosedClients(
        world,
        checker,
        count=4,
        think_us=200_000,
        patience_us=10 * SECOND_US,
        reads=0.0 if len(names) > 4 else 0.3,  # a Byzantine replica can fake any read
        payload_bytes=16,
    )
    world.clients = clients
    begun_us, lasts_us = world.now_us, 4 * SECOND_US
    rng = world.random

    def fault(at_us: int) -> Action:
        kind = rng.choice(kinds)
        index, other = rng.sample(range(len(names)), 2)
        arguments = {
            "crash": (index, rng.choice((0, 500, 1000))),
            "reboot": (rng.choice((0, 1000)),),
            "leader": (rng.choice(TRAPS[:-1]),),
            "partition": (rng.randrange(1, 2 ** len(names) - 1),),
            "one-way": (index, other),
            "loss": (300,),
            "duplicates": (500,),
            "slow-disk": (index, 20),
        }[kind]
        return Action(at_us, at_us + rng.randrange(lasts_us), kind, arguments)

    arrange(world, map(fault, range(begun_us + lasts_us, begun_us + 20 * lasts_us, lasts_us)))

    def miss(_: object) -> None:
        for host in list(world.up()):
            if host.pending and not clients.stopped:
                world.step(host, Overdue())
        world.at(world.now_us + SECOND_US, miss)

    miss(None)
    world.run(begun_us + 24 * lasts_us)
    clients.stopped = True
    before = len(checker.heights)
    world.run(world.now_us + 60 * SECOND_US)
    for number in range(60):
        if len(checker.heights) > before and {host.count for host in world.hosts} == {
            len(checker.heights)
        }:
            break
        if world.leader():
            propose(world, b"probe %d" % number)
        else:
            world.step(world.hosts[number % len(names)], Overdue())
            world.run(world.now_us + SECOND_US)
    else:
        raise AssertionError(
            [(h.name, h.count, h.replica.term, h.replica.leader) for h in world.hosts]
        )
    clients.check()
    return clients.acknowledged


ALL = ("crash", "reboot", "leader", "partition", "one-way", "loss", "duplicates", "slow-disk")


@seeds(2, 12)
def test_clients_see_one_order_under_all_faults(seed: int) -> None:
    assert run_under_faults(seed, ALL) > 20


@pytest.mark.parametrize("names", ["abcda", "abcdefgab"], ids=["one of four", "two of seven"])
@seeds(1, 6)
def test_equivocation_below_the_threshold_causes_no_fork(seed: int, names: str) -> None:
    """Two instances with one key each follow the protocol, and so contradict each other."""
    assert run_under_faults(seed, ALL, names) > 20


def run_seeds(count: int, names: str, first: int = 0) -> None:
    for seed in range(first, first + count):
        run_under_faults(seed, ALL, names)


def test_two_byzantine_replicas_of_four_fork_the_chain() -> None:
    """One fault beyond the threshold shows that the checks can fail."""
    with pytest.raises(Violation, match="state machine agreement"):
        run_seeds(20, "abcdab", first=16)  # The seeds before it cause no fork.


def test_mutant_with_majority_quorums_forks(monkeypatch: pytest.MonkeyPatch) -> None:
    def is_quorum(self: Members, names: Iterable[str]) -> bool:
        return majority(self.weight(names), self.total)

    monkeypatch.setattr(Members, "is_quorum", is_quorum)
    with pytest.raises(Violation, match="state machine agreement"):
        run_seeds(40, "abcdea")


def make_byzantine(
    name: str, peers: str, change: Callable[[PbftMessage], PbftMessage | None]
) -> Make:
    """Return a wrapper that makes a replica alter its messages to some peers."""
    return lambda honest: ByzantineReplica(
        honest, equivocate(framing(name), PbftMessage, peers, change)
    )


def commit_on_leader_only() -> list[bytes]:
    """Let only the leader receive the `Commit` votes, crash it, and return the final chain."""
    lost = [True]

    def withhold(message: PbftMessage) -> PbftMessage | None:
        return None if lost and isinstance(message, Commit) else message

    byzantine = {name: make_byzantine(name, "bcd", withhold) for name in "abcd"}
    world, checker = world_of("abcd", byzantine=byzantine)
    first = world.hosts[0]
    world.step(first, Propose(1, b"decided"))
    world.run(world.now_us + SECOND_US // 10)
    assert [host.count for host in world.hosts] == [1, 0, 0, 0]
    world.crash(first)
    lost.clear()
    world.step(world.hosts[2], Overdue())
    world.run(world.now_us + 20 * SECOND_US)
    propose(world, b"next")
    world.start(first)
    world.run(world.now_us + SECOND_US)
    assert {host.count for host in world.hosts} == {len(checker.payloads)}
    return checker.payloads


def test_a_block_committed_by_one_replica_survives_a_view_change() -> None:
    assert commit_on_leader_only() == [b"decided", b"next"]


def test_mutant_that_ignores_prepared_certificates_forks(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(view_change, "start_of", lambda changes: (start_of(changes)[0], None))
    with pytest.raises(Violation, match="state machine agreement"):
        commit_on_leader_only()


def test_at_most_one_block_of_an_equivocating_leader_commits() -> None:
    def other(message: PbftMessage) -> PbftMessage:
        if isinstance(message, PrePrepare):
            return PrePrepare(message.view, message.height, b"other")
        return message

    world, checker = world_of("abcd", byzantine={"a": make_byzantine("a", "cd", other)})
    propose(world, b"one")
    assert checker.payloads == []
    world.run(world.now_us + 20 * SECOND_US)
    assert {host.replica.leader for host in world.hosts} == {"b"}
    propose(world, b"honest")
    assert checker.payloads == [b"other", b"honest"], "two had prepared the other one"


def test_quorums_count_weight_rather_than_replicas() -> None:
    """Three of five replicas hold more than two thirds of the weight."""
    weights = {"a": 2, "b": 2, "c": 2, "d": 1, "e": 1}
    world, checker = world_of("abcde", weights=weights)
    for host in world.hosts[3:]:
        world.crash(host)
    propose(world, b"heavy")
    assert checker.payloads == [b"heavy"]
    world.crash(world.hosts[2])
    propose(world, b"light")
    assert checker.payloads == [b"heavy"]


def test_a_replica_that_missed_the_checkpoints_compacts_when_it_repeats_its_own() -> None:
    world, checker = world_of("abcd")
    propose(world, b"erased")
    *others, late = world.hosts
    compact = Compact(1, checker.snapshot(late))
    propose(world, b"kept")
    world.crash(late)
    for host in others:
        world.step(host, compact)
    world.run(world.now_us + SECOND_US)
    world.start(late)
    state = late.replica.state
    for stable_height in (None, 1):
        world.step(late, compact)
        world.run(world.now_us + SECOND_US)
        assert (state.base and state.base.height) == stable_height
    assert [block.payload for block in state.decided] == [b"kept"]


def test_state_transfer_requires_a_stable_checkpoint() -> None:
    world, checker = world_of("abcd")
    world.crash(world.hosts[3])
    for number in range(4):
        propose(world, b"%d" % number)
    data = checker.snapshot(world.hosts[0])
    for host in world.hosts[:3]:
        world.step(host, Compact(4, data))
    world.run(world.now_us + SECOND_US)
    base = world.hosts[0].replica.state.base
    assert (base.height, len(base.signatures)) == (4, 3)
    late = world.hosts[3]
    forged = Summary(0, 4, data + b"!", base.certificate, base.holder, base.signatures, [])
    world.start(late)
    state = late.replica.state
    effects = late.replica.step(Received("a", framing("a").seal(forged, "d")), 1)
    assert [type(effect) for effect in effects] == [Suspect]
    assert state.height == 0
    world.run(world.now_us + SECOND_US)
    assert (late.count, state.height) == (4, 4)


def test_a_view_change_must_prove_its_height_and_lock() -> None:
    """Otherwise a Byzantine replica could start the next view above an uncommitted height."""
    world, _ = world_of("abcd")
    propose(world, b"block")
    replica = world.hosts[0].replica
    tip = replica.state.tip
    few = msgspec.structs.replace(tip, signatures=tip.signatures[:2])
    ahead = msgspec.structs.replace(tip, height=9)
    lock = msgspec.structs.replace(tip, height=2, signatures=[])
    change = ViewChange(1, 1, tip, None)

    def answer(peer: str, message: PbftMessage) -> set[type]:
        effects = replica.step(Received(peer, framing(peer).seal(message, "a")), 1)
        return {type(effect) for effect in effects}

    for forged in (
        ViewChange(1, 1, few, None),
        ViewChange(1, 9, ahead, None),
        ViewChange(1, 9, tip, None),
        ViewChange(1, 1, None, None),
        ViewChange(1, 1, tip, lock),
    ):
        assert answer("c", forged) >= {Suspect}, forged
    assert Suspect not in answer("c", change)
    alone = [(name, change, framing(name).signature(change, "b")) for name in "cd"]
    assert answer("b", NewView(1, 1, alone)) == {Suspect}, "two of four are no quorum"
    assert replica.term == 0
    together = [(name, change, framing(name).signature(change, "b")) for name in "bcd"]
    assert answer("c", NewView(1, 1, together)) == {Suspect}, "another one begins this view"
    assert Suspect not in answer("b", NewView(1, 1, together))
    assert (replica.term, replica.leader) == (1, "b")


def test_a_commit_proof_is_verifiable_from_the_membership() -> None:
    world, _ = world_of("abcd")
    propose(world, b"block")
    members = configuration_of(0, dict.fromkeys("abcd", 1))
    genuine = world.hosts[1].replica.state.decided[0].certificate
    subject = sha256(b"block").digest()

    def proves(certificate: Certificate, subject: bytes = subject, chain: bytes = CHAIN) -> bool:
        return PBFT.proves(
            proof_bytes(Proof(certificate, [])), subject, chain, members, KeyedHash()
        )

    assert proves(genuine)
    assert not proves(genuine, subject=bytes(32))
    assert not proves(genuine, chain=bytes(32))
    fewer = msgspec.structs.replace(genuine, signatures=genuine.signatures[:2])
    twice = msgspec.structs.replace(genuine, signatures=genuine.signatures[:2] * 2)
    other = msgspec.structs.replace(genuine, subject=bytes(32))
    for forged in (fewer, twice, other):
        assert not proves(forged, subject=forged.subject)
    assert not PBFT.proves(b"nonsense", subject, CHAIN, members, KeyedHash())


def test_a_prepared_block_is_retained_after_a_vote_for_another() -> None:
    """The next leader must re-propose it, and may be able to get it only from this replica."""
    first, later = (
        Accepted(view, 1, sha256(block).digest(), block, block)
        for view, block in ((0, b"prepared"), (1, b"another"))
    )
    certificate = Certificate(0, 1, first.digest, first.subject, "a", [])
    records = [first, Locked(0, 1, certificate), Left(1, 0), Entered(1, 0, b"", b""), later]
    members = configuration_of(0, dict.fromkeys("abcd", 1))
    log = [record_bytes(record) for record in records]
    for wal in (log, PBFT.shortened(members, log)):
        stored = recover(members, wal)
        assert (stored.prepared, stored.accepted, stored.view) == (first, later, 1)


def test_a_new_leader_obtains_the_prepared_block_from_any_holder() -> None:
    """Regression seed: the holder had since voted for another block, which stalled views."""
    outcome = Request("ea-dpos", Profile.HARDENED).run(1542)
    assert (outcome.rule, outcome.healed_units < 10) == ("", True)
