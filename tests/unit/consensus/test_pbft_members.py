"""PBFT membership and weight changes, and commit proofs across them."""

import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, framing, propose, world_of

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.pbft import state_transfer
from gridpact.consensus.pbft.certificates import proof_bytes, read_proof
from gridpact.consensus.pbft.messages import Proof, Question
from gridpact.consensus.pbft.protocol import PBFT, PbftProtocol
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes, read_change
from gridpact.consensus.pbft.state import PATIENCE
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Keys,
    Overdue,
    Parted,
    Reason,
    Received,
    Reconfigure,
    Refused,
    Send,
    TimerFired,
)
from gridpact.lab.simulator.faults import links_between
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.world import World

FIRST = dict.fromkeys("abcd", 1)


def change(world: World, **weights: int) -> None:
    """Request new weights from the leader and run for one second."""
    leader = world.leader()
    assert leader is not None
    world.step(leader, Reconfigure(1, tuple(sorted(weights.items()))))
    world.run(world.now_us + SECOND_US)


class Proofs:
    """Collects each host's commit proofs by ledger height, as its ledger would."""

    def __init__(self) -> None:
        self.kept: dict[str, dict[int, bytes]] = {}
        self.subjects: dict[int, bytes] = {}

    def on_decide(self, host: Host, effect: Decide) -> None:
        by_height = self.kept.setdefault(host.name, {})
        by_height.setdefault(host.count, effect.proof)
        self.subjects[host.count] = read_proof(effect.proof).certificate.subject

    def on_read_ready(self, host: Host, effect: object) -> None: ...

    def on_refuse(self, host: Host, effect: Refused) -> None: ...


@pytest.mark.parametrize("protocol", [PBFT, HARDENED], ids=lambda variant: variant.name)
def test_proofs_verify_from_the_genesis_membership(protocol: PbftProtocol) -> None:
    world, checker = world_of("abcdef", weights=FIRST, protocol=protocol)
    world.clients = proofs = Proofs()
    blocks = 0
    for weights in (
        FIRST,
        {"b": 2, "c": 2, "d": 2, "e": 3},
        {"c": 1, "d": 1, "e": 1, "f": 1},
        {"a": 5, "b": 4, "f": 4, "c": 4},
    ):
        if weights is not FIRST:
            change(world, **weights)
        for _ in range(3):
            propose(world, b"block %d" % blocks)
            blocks += 1
    assert len(checker.payloads) == blocks
    assert {host.count for host in world.hosts} == {blocks}
    assert dict(world.hosts[5].replica.state.members.voters) == {"a": 5, "b": 4, "c": 4, "f": 4}

    members = configuration_of(0, FIRST)
    for kept in proofs.kept.values():

        def at(height: int, kept: dict[int, bytes] = kept) -> bytes:
            return kept[min(place for place in kept if place >= height)]

        for height in kept:
            complete, subject = protocol.completed(height, at), proofs.subjects[height]
            assert protocol.proves(complete, subject, CHAIN, members, KeyedHash())
            assert not protocol.proves(complete, b"another", CHAIN, members, KeyedHash())
            if height > 3:
                alone = proof_bytes(Proof(read_proof(complete).certificate, []))
                assert not protocol.proves(alone, subject, CHAIN, members, KeyedHash())
                skipped = Proof(read_proof(complete).certificate, read_proof(complete).changes[1:])
                assert not protocol.proves(
                    proof_bytes(skipped), subject, CHAIN, members, KeyedHash()
                )


def test_a_restarted_replica_learns_the_new_membership() -> None:
    world, _ = world_of("abcde", weights=FIRST)
    world.compact_every = 2
    world.crash(world.hosts[3])
    change(world, a=1, b=1, c=1, e=1)
    for number in range(8):
        propose(world, b"block %d" % number)
    world.crash(world.hosts[0])
    world.start(world.hosts[3])
    world.run(world.now_us + 5 * SECOND_US)
    late = world.hosts[3]
    assert late.count == 8
    assert late.replica.state.members.names == ("a", "b", "c", "e")
    world.step(late, Overdue())  # a learner also reports overdue transactions
    world.run(world.now_us + 20 * SECOND_US)
    propose(world, b"last")
    assert {host.count for host in world.up()} == {9}
    world.crash(late)
    world.start(late)
    assert late.replica.state.members.names == ("a", "b", "c", "e")


def test_a_change_that_the_application_rejects_is_not_committed() -> None:
    world, checker = world_of("abcde", weights=FIRST)
    world.validate = lambda host, _: b"yes" if host.name == "a" else b""
    change(world, a=1)
    world.run(world.now_us + 20 * SECOND_US)
    assert {host.replica.state.members.names for host in world.hosts} == {tuple("abcd")}
    assert world.leader() is not world.hosts[0]
    world.validate = lambda *_: b"yes"
    propose(world, b"block")
    assert checker.payloads == [b"block"]


@pytest.mark.parametrize(
    "payload",
    [
        b"",
        b"\x92\x90\xc4\x00",
        change_bytes(Change([])),
        change_bytes(Change([("a", 0)])),
        change_bytes(Change([("b", 1), ("a", 1)])),
        change_bytes(Change([("a", 1), ("a", 1)])),
        change_bytes(Change([("a", 2**64 - 1)])),
        change_bytes(Change([("a", 1)]))[:-1],
        change_bytes(Change([("a", 1)])) + b"\x00",
    ],
)
def test_invalid_change_blocks_are_not_decoded(payload: bytes) -> None:
    assert read_change(payload) is None


def test_a_replica_that_left_its_view_alone_still_names_the_leader() -> None:
    world, checker = world_of("abcd")
    alone = world.hosts[3]
    links = [*links_between(world, 0b1000, 0b0111), *links_between(world, 0b0111, 0b1000)]
    for link in links:
        link.cut = 1
    world.step(alone, Overdue())
    world.run(world.now_us + 5 * SECOND_US)
    assert PBFT.view(alone.replica).leadership().leader == ""
    for link in links:
        link.cut = 0
    world.run(world.now_us + 5 * SECOND_US)
    assert alone.replica.state.entered is None
    assert PBFT.view(alone.replica).leadership().leader == "a"

    world.crash(world.hosts[0])  # now the others need its vote
    for host in world.up():
        world.step(host, Overdue())
    world.run(world.now_us + 10 * SECOND_US)
    assert PBFT.view(alone.replica).leadership().leader == "b"
    propose(world, b"block")
    assert checker.payloads == [b"block"]


def test_a_replica_that_left_its_view_alone_names_the_leader_while_blocks_keep_coming() -> None:
    world, _ = world_of("abcd")
    alone = world.hosts[3]
    for _ in range(2):  # it polls its peers at the first timeout
        world.step(alone, TimerFired(PATIENCE))
    assert PBFT.view(alone.replica).leadership().leader == ""
    propose(world, b"block")
    assert alone.replica.state.entered is None
    assert PBFT.view(alone.replica).leadership().leader == "a"


def test_a_removed_peer_is_forgotten_only_once_it_has_lost_its_vote() -> None:
    world, _ = world_of("abcde")
    state = world.hosts[1].replica.state
    world.step(world.hosts[1], Parted("a"))
    assert "a" in state.peers
    change(world, b=1, c=1, d=1, e=1)  # the primary proposes its own removal
    assert state.peers == ["c", "d", "e"]
    propose(world, b"block")
    assert world.hosts[1].count == 1


def test_the_first_certified_key_of_a_newcomer_replaces_the_hosts() -> None:
    world, _ = world_of("abcde", weights=FIRST)
    for weight, key in ((1, b"other"), (2, b"e")):
        weights = (*FIRST.items(), ("e", weight))
        world.step(world.hosts[0], Reconfigure(1, weights, (("e", key),)))
        world.run(world.now_us + SECOND_US)
    replica = world.hosts[1].replica
    assert (replica.state.members.weights["e"], replica.state.period.keys) == (2, {"e": b"other"})
    frame = framing("e").seal(Question(replica.state.view, 3, waits=False), "b")
    assert [effect.reason for effect in replica.step(Received("e", frame), 0)] == [Reason.FORGED]


@pytest.mark.parametrize("keys", [(("x", b"k"),), (("a", b"k"), ("a", b"l"))])
def test_a_change_certifies_one_key_for_each_member_at_most(keys: Keys) -> None:
    assert read_change(change_bytes(Change([("a", 1)], keys=keys))) is None


def measure_transfer(known: int, missed: int) -> int:
    """Let a replica catch up after changes of weights; return the longest message's size."""
    world, checker = world_of("abcd")
    first, late = world.hosts[0], world.hosts[3]
    for day in range(known):
        change(world, a=5 + day % 2, b=5, c=5, d=6)
    question = Question(late.replica.state.view, late.replica.state.height + 1, waits=False)
    world.crash(late)
    for day in range(missed):
        change(world, a=6 + day % 2, b=6, c=6, d=5)
    compact = Compact(first.replica.state.height, checker.snapshot(first))
    for host in world.up():
        world.step(host, compact)
    world.run(world.now_us + SECOND_US)
    effects = first.replica.step(Received("d", framing("d").seal(question, "a")), world.now_us)
    world.start(late)
    world.run(world.now_us + 5 * SECOND_US)
    assert len(late.replica.state.history.new_members) == known + missed
    assert late.replica.state.height == late.replica.state.base.height == compact.height
    return max(len(effect.data) for effect in effects if isinstance(effect, Send))


def test_no_message_of_a_state_transfer_grows_with_the_history(monkeypatch) -> None:
    """Weights by score change daily, and all changes of some years would exceed a frame."""
    assert measure_transfer(known=12, missed=1) < measure_transfer(known=2, missed=1) + 100
    monkeypatch.setattr(state_transfer, "CHANGES_MAX", 3)
    assert measure_transfer(known=0, missed=10) < measure_transfer(known=0, missed=3) + 100
