"""PBFT in the simulator: messages counted exactly, leaders that fail or lie, and crashes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from hashlib import sha256

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, Answers, Make, framing, propose, world_of

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.pbft import PbftMessage, view_change
from gridpact.consensus.pbft.certificates import proof_bytes, start_of
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import (
    Certificate,
    Commit,
    NewView,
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
from gridpact.lab.simulator.byzantine import Liar, equivocate
from gridpact.lab.simulator.clients import ClosedClients
from gridpact.lab.simulator.faults import TRAPS, Action, arrange
from gridpact.lab.simulator.host import Violation


@pytest.mark.parametrize("count", [1, 2, 4, 7])
def test_a_block_takes_as_many_messages_as_the_paper_says(count: int) -> None:
    """Source: [CASTRO99], figure 1: pre-prepare, prepare, commit, without request and reply."""
    world, watch = world_of([chr(ord("a") + number) for number in range(count)])
    for number in range(3):
        before = world.messages
        propose(world, b"block %d" % number)
        others = count - 1
        assert world.messages - before == others + others * others + count * others
    assert watch.payloads == [b"block %d" % number for number in range(3)]
    assert {host.count for host in world.hosts} == {3}


def test_a_dead_leader_is_replaced_where_transactions_wait() -> None:
    world, watch = world_of("abcd")
    world.crash(world.hosts[0])
    world.run(world.now_us + 60 * SECOND_US)
    assert {host.replica.leader for host in world.up()} == {"a"}, "nobody misses anything"
    world.step(world.hosts[2], Overdue())
    world.run(world.now_us + 20 * SECOND_US)
    assert {host.replica.leader for host in world.up()} == {"b"}
    propose(world, b"block")
    assert watch.payloads == [b"block"]
    world.start(world.hosts[0])
    world.run(world.now_us + SECOND_US)
    assert (world.hosts[0].count, world.hosts[0].replica.leader) == (1, "b")


def test_a_leader_with_nothing_to_propose_shows_itself() -> None:
    """Who misses a decision does not know whether the leader has anything to decide."""
    world, watch = world_of("abcd")
    world.step(world.hosts[2], Overdue())
    world.run(world.now_us + 60 * SECOND_US)
    assert {host.replica.term for host in world.hosts} == {0}
    propose(world, b"block")
    assert watch.payloads == [b"block"]


def test_a_leader_that_was_replaced_unseen_serves_no_read() -> None:
    world, watch = world_of("abcd")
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
    assert watch.payloads == [b"unseen"]
    assert first.replica.leader == "a", "as far as it knows"
    world.step(first, ReadRequest(3))
    world.run(world.now_us + SECOND_US)
    assert answers.ready_at == ["a"]


def test_who_missed_the_last_block_asks_for_it() -> None:
    """Nobody has anything more to say."""
    world, _ = world_of("abcd")
    propose(world, b"first")
    arrange(world, [Action(world.now_us, world.now_us + SECOND_US, "partition", (8,))])
    world.run(world.now_us + 1)
    propose(world, b"last")
    assert [host.count for host in world.hosts] == [2, 2, 2, 1]
    world.run(world.now_us + 30 * SECOND_US)
    assert [host.count for host in world.hosts] == [2, 2, 2, 2]


def test_a_bad_block_changes_the_leader() -> None:
    world, watch = world_of("abcd")
    honest = world.judge
    world.judge = lambda host, data: (
        honest(host, data) if host.name == "a" or data != b"bad" else b""
    )
    propose(world, b"bad")
    world.run(world.now_us + 20 * SECOND_US)
    assert watch.payloads == []
    assert {host.replica.leader for host in world.hosts} == {"b"}
    propose(world, b"good")
    assert watch.payloads == [b"good"]


def under_faults(
    seed: int,
    kinds: tuple[str, ...],
    names: str = "abcd",
    liars: Mapping[str, Make] | None = None,
) -> int:
    """Clients work while hosts crash and links fail; then everything is healed.

    Args:
        seed: of all chance.
        kinds: of faults.
        names: of the hosts; one that comes twice has a twin.
        liars: see `world_of`.
    Returns:
        how many requests were acknowledged.
    Raises:
        Violation: hosts or clients have seen different orders.
    """
    world, watch = world_of(names, seed, liars=liars)
    world.compact_every = 7
    clients = ClosedClients(
        world,
        watch,
        count=4,
        think_us=200_000,
        patience_us=10 * SECOND_US,
        reads=0.0 if len(names) > 4 else 0.3,  # who asks a liar may hear anything
        payload_bytes=16,
    )
    world.clients = clients
    begun_us, lasts_us = world.now_us, 4 * SECOND_US
    chance = world.random

    def fault(at_us: int) -> Action:
        kind = chance.choice(kinds)
        place, other = chance.sample(range(len(names)), 2)
        arguments = {
            "crash": (place, chance.choice((0, 500, 1000))),
            "reboot": (chance.choice((0, 1000)),),
            "leader": (chance.choice(TRAPS[:-1]),),
            "partition": (chance.randrange(1, 2 ** len(names) - 1),),
            "one-way": (place, other),
            "loss": (300,),
            "duplicates": (500,),
            "slow-disk": (place, 20),
        }[kind]
        return Action(at_us, at_us + chance.randrange(lasts_us), kind, arguments)

    arrange(world, map(fault, range(begun_us + lasts_us, begun_us + 20 * lasts_us, lasts_us)))

    def miss(_: object) -> None:
        for host in list(world.up()):
            if host.pending and not clients.stopped:
                world.step(host, Overdue())
        world.at(world.now_us + SECOND_US, miss)

    miss(None)
    world.run(begun_us + 24 * lasts_us)
    clients.stopped = True
    before = len(watch.heights)
    world.run(world.now_us + 60 * SECOND_US)
    for number in range(60):
        if len(watch.heights) > before and {host.count for host in world.hosts} == {
            len(watch.heights)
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


@pytest.mark.parametrize("seed", range(12))
def test_clients_see_one_order_whatever_fails(seed: int) -> None:
    assert under_faults(seed, ALL) > 20


@pytest.mark.parametrize("names", ["abcda", "abcdefgab"], ids=["one of four", "two of seven"])
@pytest.mark.parametrize("seed", range(6))
def test_they_do_so_too_while_some_run_twice_with_one_key(seed: int, names: str) -> None:
    """A replica and its twin contradict each other: each follows the protocol by itself."""
    assert under_faults(seed, ALL, names) > 20


def until_one_fails(seeds: int, names: str) -> None:
    for seed in range(seeds):
        under_faults(seed, ALL, names)


def test_two_liars_of_four_fork_the_chain() -> None:
    """One more than the bound: the checks are able to find something."""
    with pytest.raises(Violation, match="state machine agreement"):
        until_one_fails(20, "abcdab")


def test_broken_twin_decides_with_more_than_half(monkeypatch: pytest.MonkeyPatch) -> None:
    def is_quorum(self: Members, names: Iterable[str]) -> bool:
        return majority(self.weight(names), self.total)

    monkeypatch.setattr(Members, "is_quorum", is_quorum)
    with pytest.raises(Violation, match="state machine agreement"):
        until_one_fails(40, "abcdea")


def lying(name: str, peers: str, change: Callable[[PbftMessage], PbftMessage | None]) -> Make:
    """The replica with this name tells some peers something else."""
    return lambda honest: Liar(honest, equivocate(framing(name), PbftMessage, peers, change))


def lonely_decision() -> list[bytes]:
    """Everybody commits a block and only its leader hears of it; then the others go on alone."""
    lost = [True]

    def withhold(message: PbftMessage) -> PbftMessage | None:
        return None if lost and isinstance(message, Commit) else message

    liars = {name: lying(name, "bcd", withhold) for name in "abcd"}
    world, watch = world_of("abcd", liars=liars)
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
    assert {host.count for host in world.hosts} == {len(watch.payloads)}
    return watch.payloads


def test_what_one_replica_alone_has_decided_stays_decided() -> None:
    assert lonely_decision() == [b"decided", b"next"]


def test_broken_twin_begins_views_without_what_was_prepared(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(view_change, "start_of", lambda changes: (start_of(changes)[0], None))
    with pytest.raises(Violation, match="state machine agreement"):
        lonely_decision()


def test_of_two_blocks_of_a_lying_leader_one_is_decided_at_most() -> None:
    def other(message: PbftMessage) -> PbftMessage:
        if isinstance(message, PrePrepare):
            return PrePrepare(message.view, message.height, b"other")
        return message

    world, watch = world_of("abcd", liars={"a": lying("a", "cd", other)})
    propose(world, b"one")
    assert watch.payloads == []
    world.run(world.now_us + 20 * SECOND_US)
    assert {host.replica.leader for host in world.hosts} == {"b"}
    propose(world, b"honest")
    assert watch.payloads == [b"other", b"honest"], "two had prepared the other one"


def test_weights_decide_and_not_numbers() -> None:
    """Three of five, with more than two thirds of the weight."""
    weights = {"a": 2, "b": 2, "c": 2, "d": 1, "e": 1}
    world, watch = world_of("abcde", weights=weights)
    for host in world.hosts[3:]:
        world.crash(host)
    propose(world, b"heavy")
    assert watch.payloads == [b"heavy"]
    world.crash(world.hosts[2])
    propose(world, b"light")
    assert watch.payloads == [b"heavy"]


def test_who_lacks_more_than_is_kept_believes_a_quorum_and_nobody_else() -> None:
    world, watch = world_of("abcd")
    world.crash(world.hosts[3])
    for number in range(4):
        propose(world, b"%d" % number)
    data = watch.snapshot(world.hosts[0])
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


def test_who_leaves_a_view_has_to_prove_where_it_stands() -> None:
    """Else a liar could let the next view begin above a height that nobody has decided."""
    world, _ = world_of("abcd")
    propose(world, b"block")
    one = world.hosts[0].replica
    tip = one.state.tip
    few = msgspec.structs.replace(tip, signatures=tip.signatures[:2])
    ahead = msgspec.structs.replace(tip, height=9)
    lock = msgspec.structs.replace(tip, height=2, signatures=[])
    left = ViewChange(1, 1, tip, None)

    def answer(peer: str, message: PbftMessage) -> set[type]:
        effects = one.step(Received(peer, framing(peer).seal(message, "a")), 1)
        return {type(effect) for effect in effects}

    for forged in (
        ViewChange(1, 1, few, None),
        ViewChange(1, 9, ahead, None),
        ViewChange(1, 9, tip, None),
        ViewChange(1, 1, None, None),
        ViewChange(1, 1, tip, lock),
    ):
        assert answer("c", forged) >= {Suspect}, forged
    assert Suspect not in answer("c", left)
    alone = [(name, left, framing(name).signature(left, "b")) for name in "cd"]
    assert answer("b", NewView(1, 1, alone)) == {Suspect}, "two of four are no quorum"
    assert one.term == 0
    together = [(name, left, framing(name).signature(left, "b")) for name in "bcd"]
    assert answer("c", NewView(1, 1, together)) == {Suspect}, "another one begins this view"
    assert Suspect not in answer("b", NewView(1, 1, together))
    assert (one.term, one.leader) == (1, "b")


def test_a_decision_is_proved_to_whoever_knows_the_members() -> None:
    world, _ = world_of("abcd")
    propose(world, b"block")
    members = configuration_of(0, dict.fromkeys("abcd", 1))
    held = world.hosts[1].replica.state.decided[0].certificate
    subject = sha256(b"block").digest()

    def proves(shown: Certificate, subject: bytes = subject, chain: bytes = CHAIN) -> bool:
        return PBFT.proves(proof_bytes(Proof(shown, [])), subject, chain, members, KeyedHash())

    assert proves(held)
    assert not proves(held, subject=bytes(32))
    assert not proves(held, chain=bytes(32))
    fewer = msgspec.structs.replace(held, signatures=held.signatures[:2])
    twice = msgspec.structs.replace(held, signatures=held.signatures[:2] * 2)
    other = msgspec.structs.replace(held, subject=bytes(32))
    for forged in (fewer, twice, other):
        assert not proves(forged, subject=forged.subject)
    assert not PBFT.proves(b"nonsense", subject, CHAIN, members, KeyedHash())


def test_a_prepared_block_outlasts_a_vote_for_another() -> None:
    """The next leader has to propose it again, and may hear of it from this replica alone."""
    first, later = (
        Accepted(view, 1, sha256(block).digest(), block, block)
        for view, block in ((0, b"prepared"), (1, b"another"))
    )
    shown = Certificate(0, 1, first.digest, first.subject, "a", [])
    records = [first, Locked(0, 1, shown), Left(1, 0), Entered(1, 0, b"", b""), later]
    members = configuration_of(0, dict.fromkeys("abcd", 1))
    log = [record_bytes(record) for record in records]
    for kept in (log, PBFT.shortened(members, log)):
        stored = recover(members, kept)
        assert (stored.prepared, stored.accepted, stored.view) == (first, later, 1)


def test_a_leader_gets_the_prepared_block_from_whoever_has_it() -> None:
    """In this run a replica had voted for another one since, and views passed for half a minute."""
    outcome = Request("ea-dpos", Profile.HARDENED).run(1542)
    assert (outcome.rule, outcome.healed_units < 10) == ("", True)
