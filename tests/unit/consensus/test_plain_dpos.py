"""Plain DPoS: the longest chain counts, and only what lies deep in it is decided."""

from __future__ import annotations

from random import Random
from typing import Any

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, begin, connected

from gridpact.consensus.dpos.plain import PlainMessage, PlainReplica
from gridpact.consensus.dpos.plain.messages import Block, Chain, Offer, digest_of
from gridpact.consensus.dpos.plain.replica import NOTHING
from gridpact.consensus.frames import Framing
from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import Decide, Propose, Reason, Received, Suspect
from gridpact.lab.simulator.commit_invariants import DecisionWatch
from gridpact.lab.simulator.faults import Action, arrange
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.schedule import DPOS_NAME, plan_of
from gridpact.lab.simulator.trial import run_plan
from gridpact.lab.simulator.world import World

PATIENCE_MS = 100


def framing(name: str) -> Framing[Any]:
    return Framing(CHAIN, name, PlainMessage, KeyedHash(name), KeyedHash())


def world_of(names: str) -> tuple[World, DecisionWatch]:
    """Delegates that have started and have nothing to say."""

    def make(host: Host, _random: Random) -> PlainReplica:
        return PlainReplica(host.name, names, host.disk.records, PATIENCE_MS, framing(host.name))

    world = connected(names, make, 1)
    world.watch = watch = DecisionWatch()
    begin(world)
    return world, watch


def offer(world: World, count: int, first: int = 0) -> None:
    """Each host in turn wants something decided."""
    for number in range(first, first + count):
        host = world.hosts[number % len(world.hosts)]
        if host.alive:
            world.step(host, Propose(number, b"block %d" % number))
    world.run(world.now_us + 5 * SECOND_US)


def apart(world: World, seconds: int, side: int) -> None:
    until_us = world.now_us + seconds * SECOND_US
    arrange(world, [Action(world.now_us, until_us, "partition", (side,))])


def test_a_block_is_decided_once_all_have_confirmed_it_twice() -> None:
    world, watch = world_of("abcd")
    offer(world, 1)
    replica = world.hosts[0].replica
    assert watch.payloads == [b"block 0"]
    assert replica.height == 1 + replica.depth == 9
    offer(world, 20, first=1)
    assert sorted(watch.payloads) == sorted(b"block %d" % number for number in range(21))
    assert {host.count for host in world.hosts} == {21}


def test_who_is_away_costs_its_slots_and_catches_up() -> None:
    world, watch = world_of("abcd")
    world.crash(world.hosts[1])
    offer(world, 8)
    assert len(watch.payloads) == 6
    world.start(world.hosts[1])
    world.run(world.now_us + SECOND_US)
    assert {host.count for host in world.hosts} == {6}


def test_chains_that_were_apart_for_short_are_one_again() -> None:
    world, watch = world_of("abcd")
    apart(world, 1, 0b0011)
    offer(world, 8)
    assert {host.count for host in world.hosts} == {8}
    assert len(watch.payloads) == 8


def test_chains_that_are_apart_for_long_fork() -> None:
    """What DPoS leaves open: each side counts its own blocks as confirmations."""
    world, _ = world_of("abcd")
    apart(world, 20, 0b0011)
    with pytest.raises(Violation, match="others"):
        offer(world, 8)


def test_broken_twin_decides_without_confirmations(monkeypatch: pytest.MonkeyPatch) -> None:
    """A partition that does the sound one no harm forks it."""
    honest = PlainReplica.__init__

    def hasty(self: PlainReplica, *arguments: Any) -> None:
        honest(self, *arguments)
        self.depth = 0

    monkeypatch.setattr(PlainReplica, "__init__", hasty)
    world, _ = world_of("abcd")
    apart(world, 1, 0b0011)
    with pytest.raises(Violation, match="others"):
        offer(world, 8)


def signed(block: Block, name: str) -> tuple[Block, bytes]:
    return block, framing(name).signature(block, name)


FIRST = Block(0, 1, NOTHING, b"one")


@pytest.mark.parametrize(
    ("blocks", "reason"),
    [
        ([signed(FIRST, "b")], Reason.FORGED),
        ([signed(msgspec.structs.replace(FIRST, height=2), "a")], Reason.CONTRADICTION),
        (
            [signed(FIRST, "a"), signed(Block(0, 2, digest_of(FIRST), b"two"), "a")],
            Reason.CONTRADICTION,
        ),
        (
            [signed(FIRST, "a"), signed(Block(1, 2, digest_of(FIRST), b"one"), "b")],
            Reason.CONTRADICTION,
        ),
    ],
    ids=["another's turn", "no block before it", "the same slot", "a payload twice"],
)
def test_bad_blocks_are_suspected_and_left_out(
    blocks: list[tuple[Block, bytes]], reason: Reason
) -> None:
    one = PlainReplica("c", "abcd", [], PATIENCE_MS, framing("c"))
    effects = one.step(Received("a", framing("a").seal(Chain(blocks), "c")), 0)
    assert [effect.reason for effect in effects if isinstance(effect, Suspect)] == [reason]
    assert one.height == len(blocks) - 1


def test_what_is_decided_is_not_decided_again() -> None:
    world, watch = world_of("abcd")
    offer(world, 1)
    one = world.hosts[2].replica
    data = framing("a").seal(Offer(b"block 0"), "c")
    assert not [each for each in one.step(Received("a", data), 0) if isinstance(each, Decide)]
    world.run(world.now_us + 5 * SECOND_US)
    assert watch.payloads == [b"block 0"]


@pytest.mark.parametrize("seed", range(6))
def test_crashes_alone_fork_nothing(seed: int) -> None:
    kinds = ("crash", "reboot", "leader", "duplicates")
    outcome = run_plan(plan_of(DPOS_NAME, Profile.HARDENED, seed, kinds))
    assert outcome.rule == "", outcome.words
    assert outcome.decided
