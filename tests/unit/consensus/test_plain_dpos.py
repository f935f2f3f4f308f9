"""Classic DPoS: the longest chain wins, and blocks commit at the confirmation depth."""

from random import Random
from typing import Any

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, begin, connect_hosts

from gridpact.consensus.dpos.plain import PlainMessage, PlainReplica
from gridpact.consensus.dpos.plain.messages import Block, Chain, Offer, digest_of
from gridpact.consensus.dpos.plain.replica import NOTHING
from gridpact.consensus.frames import Framing
from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import Decide, Propose, Reason, Received, Suspect
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.faults import Action, arrange
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.schedule import DPOS_NAME, plan_of
from gridpact.lab.simulator.trial import run_plan
from gridpact.lab.simulator.world import World

PATIENCE_MS = 100


def framing(name: str) -> Framing[Any]:
    return Framing(CHAIN, name, PlainMessage, KeyedHash(name), KeyedHash())


def world_of(names: str) -> tuple[World, DecisionChecker]:
    """Return a network of started, idle delegates and its invariant checker."""

    def make(host: Host, _random: Random) -> PlainReplica:
        return PlainReplica(host.name, names, host.disk.records, PATIENCE_MS, framing(host.name))

    world = connect_hosts(names, make, 1)
    world.checker = checker = DecisionChecker()
    begin(world)
    return world, checker


def offer(world: World, count: int, first: int = 0) -> None:
    """Submit payloads to the hosts in round-robin order."""
    for number in range(first, first + count):
        host = world.hosts[number % len(world.hosts)]
        if host.alive:
            world.step(host, Propose(number, b"block %d" % number))
    world.run(world.now_us + 5 * SECOND_US)


def partition(world: World, seconds: int, side: int) -> None:
    until_us = world.now_us + seconds * SECOND_US
    arrange(world, [Action(world.now_us, until_us, "partition", (side,))])


def test_a_block_commits_after_two_rounds_of_confirmations() -> None:
    world, checker = world_of("abcd")
    offer(world, 1)
    replica = world.hosts[0].replica
    assert checker.payloads == [b"block 0"]
    assert replica.height == 1 + replica.depth == 9
    offer(world, 20, first=1)
    assert sorted(checker.payloads) == sorted(b"block %d" % number for number in range(21))
    assert {host.count for host in world.hosts} == {21}


def test_a_crashed_delegate_misses_its_slots_and_catches_up() -> None:
    world, checker = world_of("abcd")
    world.crash(world.hosts[1])
    offer(world, 8)
    assert len(checker.payloads) == 6
    world.start(world.hosts[1])
    world.run(world.now_us + SECOND_US)
    assert {host.count for host in world.hosts} == {6}


def test_a_short_partition_heals() -> None:
    world, checker = world_of("abcd")
    partition(world, 1, 0b0011)
    offer(world, 8)
    assert {host.count for host in world.hosts} == {8}
    assert len(checker.payloads) == 8


def test_a_long_partition_forks_the_chain() -> None:
    """A known gap of DPoS: each side counts its own blocks as confirmations."""
    world, _ = world_of("abcd")
    partition(world, 20, 0b0011)
    with pytest.raises(Violation, match="others"):
        offer(world, 8)


def test_mutant_without_confirmations_forks(monkeypatch: pytest.MonkeyPatch) -> None:
    """The mutant forks under a short partition that the real replica survives."""
    honest = PlainReplica.__init__

    def hasty(self: PlainReplica, *arguments: Any) -> None:
        honest(self, *arguments)
        self.depth = 0

    monkeypatch.setattr(PlainReplica, "__init__", hasty)
    world, _ = world_of("abcd")
    partition(world, 1, 0b0011)
    with pytest.raises(Violation, match="others"):
        offer(world, 8)


def sign_block(block: Block, name: str) -> tuple[Block, bytes]:
    return block, framing(name).signature(block, name)


FIRST = Block(0, 1, NOTHING, b"one")


@pytest.mark.parametrize(
    ("blocks", "reason"),
    [
        ([sign_block(FIRST, "b")], Reason.FORGED),
        ([sign_block(msgspec.structs.replace(FIRST, height=2), "a")], Reason.CONTRADICTION),
        (
            [sign_block(FIRST, "a"), sign_block(Block(0, 2, digest_of(FIRST), b"two"), "a")],
            Reason.CONTRADICTION,
        ),
        (
            [sign_block(FIRST, "a"), sign_block(Block(1, 2, digest_of(FIRST), b"one"), "b")],
            Reason.CONTRADICTION,
        ),
    ],
    ids=["another's turn", "no block before it", "the same slot", "a payload twice"],
)
def test_invalid_blocks_are_reported_and_dropped(
    blocks: list[tuple[Block, bytes]], reason: Reason
) -> None:
    replica = PlainReplica("c", "abcd", [], PATIENCE_MS, framing("c"))
    effects = replica.step(Received("a", framing("a").seal(Chain(blocks), "c")), 0)
    assert [effect.reason for effect in effects if isinstance(effect, Suspect)] == [reason]
    assert replica.height == len(blocks) - 1


def test_a_committed_payload_is_not_committed_again() -> None:
    world, checker = world_of("abcd")
    offer(world, 1)
    replica = world.hosts[2].replica
    data = framing("a").seal(Offer(b"block 0"), "c")
    assert not [
        effect for effect in replica.step(Received("a", data), 0) if isinstance(effect, Decide)
    ]
    world.run(world.now_us + 5 * SECOND_US)
    assert checker.payloads == [b"block 0"]


@pytest.mark.parametrize("seed", range(6))
def test_crashes_alone_cause_no_fork(seed: int) -> None:
    kinds = ("crash", "reboot", "leader", "duplicates")
    outcome = run_plan(plan_of(DPOS_NAME, Profile.HARDENED, seed, kinds))
    assert outcome.rule == "", outcome.words
    assert outcome.decided
