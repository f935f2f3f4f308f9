"""Improved PBFT: committee rotation by points, and rejection of forged points."""

from collections.abc import Mapping

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, propose, world_of

from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft.improved.messages import ImprovedMessage, Turn
from gridpact.consensus.pbft.improved.points import group_size, next_group, next_points
from gridpact.consensus.pbft.improved.protocol import IMPROVED
from gridpact.consensus.pbft.improved.rotation import Turns
from gridpact.consensus.pbft.messages import Commit, Prepare
from gridpact.consensus.pbft.reconfiguration import Change, change_bytes, read_change
from gridpact.consensus.state_machine import Overdue, Reason, Received, Suspect
from gridpact.lab.simulator.world import World

CHECKPOINT = 3
"""Number of commits between checkpoints."""


def framing(name: str) -> Framing[ImprovedMessage]:
    return Framing(CHAIN, name, ImprovedMessage, KeyedHash(name), KeyedHash())


def points_of(world: World) -> dict[str, int]:
    return world.hosts[0].replica._voting.turns._points()


def decide(world: World, count: int, first: int = 0) -> None:
    """Commit blocks, replacing any crashed leader."""
    for number in range(first, first + count):
        if world.leader() is None:
            world.step(next(world.up()), Overdue())
            world.run(world.now_us + 20 * SECOND_US)
        propose(world, b"block %d" % number)


def with_checkpoints(names: str) -> World:
    world, _ = world_of(names, protocol=IMPROVED)
    world.compact_every = CHECKPOINT
    return world


def test_a_reserve_reduces_the_messages_per_block() -> None:
    """Source: [SUN23], 3.2, on the cost of PBFT with many nodes."""
    world, watch = world_of("abcdef", protocol=IMPROVED)
    before = world.messages
    propose(world, b"block")
    assert world.messages - before == 5 + 3 * 3 + 4 * 5
    assert {host.count for host in world.hosts} == {1}
    assert watch.payloads == [b"block"]


def test_an_absent_member_is_replaced_from_the_reserve() -> None:
    world = with_checkpoints("abcde")
    assert world.hosts[0].replica.state.members.names == tuple("abcd")
    decide(world, 1)
    world.crash(world.hosts[3])
    decide(world, 6 * CHECKPOINT, first=1)
    for host in world.up():
        assert host.replica.state.members.names == tuple("abce")
    assert points_of(world) == {"a": 4, "b": 4, "c": 4, "d": 0, "e": 4}
    world.start(world.hosts[3])
    decide(world, 3 * CHECKPOINT, first=30)
    assert points_of(world)["d"] >= 1
    assert world.hosts[3].replica.state.members.names == tuple("abce")
    world.crash(world.hosts[0])  # with d replaced, the committee tolerates a crash again
    world.step(world.hosts[1], Overdue())
    decide(world, 1, first=50)
    assert {host.count for host in world.up()} == {1 + 9 * CHECKPOINT + 1}


def test_the_leader_rotates_with_each_turn() -> None:
    world = with_checkpoints("abcd")
    leaders = []
    for number in range(6 * CHECKPOINT):
        leader = world.leader()
        assert leader is not None
        leaders.append(leader.name)
        propose(world, b"block %d" % number)
    assert sorted(set(leaders)) == ["a", "b", "c", "d"]
    assert len(set(leaders[: 2 * CHECKPOINT])) == 1


def forged_turn(turn: Turn) -> Turn:
    points = [(name, 0 if name == "b" else 4) for name, _ in turn.points]
    return msgspec.structs.replace(turn, points=points)


def test_a_leader_that_forges_points_is_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    honest, validate = Turns.block, Turns.is_valid

    def forge(turns: Turns) -> bytes:
        block = honest(turns)
        change = read_change(block)
        if change is None or turns._state.name != "a":
            return block
        turn = msgspec.msgpack.decode(change.notes, type=Turn)
        notes = msgspec.msgpack.encode(forged_turn(turn))
        return change_bytes(Change(change.voters, notes))

    def approve(turns: Turns, change: Change) -> bool:
        return turns._state.name == "a" or validate(turns, change)

    monkeypatch.setattr(Turns, "block", forge)
    monkeypatch.setattr(Turns, "is_valid", approve)
    world = with_checkpoints("abcde")
    for number in range(2 * CHECKPOINT):
        propose(world, b"block %d" % number)
    world.run(world.now_us + 60 * SECOND_US)
    assert points_of(world) == {"a": 3, "b": 4, "c": 4, "d": 4, "e": 1}
    decide(world, 2 * CHECKPOINT, first=20)
    assert {host.count for host in world.hosts} == {4 * CHECKPOINT}


@pytest.mark.parametrize("kind", [Prepare, Commit])
def test_votes_of_the_reserve_do_not_count(kind: type[Prepare | Commit]) -> None:
    world, _ = world_of("abcde", protocol=IMPROVED)
    replica = world.hosts[1].replica
    before = IMPROVED.state_hash(replica)
    vote = kind(0, 1, b"d" * 32, b"subject")
    effects = replica.step(Received("e", framing("e").seal(vote, "b")), 0)
    assert [effect.reason for effect in effects if isinstance(effect, Suspect)] == [
        Reason.CONTRADICTION
    ]
    assert IMPROVED.state_hash(replica) == before
    assert not replica.state.slots


def test_a_newcomer_joins_the_reserve_without_a_restart() -> None:
    """Once a quorum has been configured with the newcomer, the next rotation lists it."""
    world, _ = world_of("abcde", weights=dict.fromkeys("abcd", 1), protocol=IMPROVED)
    world.compact_every = CHECKPOINT
    assert "e" not in points_of(world)
    decide(world, 2 * CHECKPOINT)
    assert points_of(world)["e"] == 0
    decide(world, 2 * CHECKPOINT, first=10)
    assert points_of(world)["e"] >= 1
    world.crash(world.hosts[1])
    decide(world, 7 * CHECKPOINT, first=20)
    assert world.hosts[0].replica.state.members.names == tuple("acde")


@given(
    count=st.integers(4, 12),
    data=st.data(),
)
def test_byzantine_leaders_cannot_expel_a_live_member(count: int, data: st.DataObject) -> None:
    """Fewer than a third of the leaders omit the same victim's attestation in every turn."""
    names = [f"n{place:02}" for place in range(count)]
    size = group_size(count)
    faulty = (size - 1) // 3
    group = names[:size]
    victim = data.draw(st.sampled_from(group), label="victim")
    byzantine = set(
        data.draw(st.permutations([n for n in group if n != victim]), label="byzantine")[:faulty]
    )
    points: Mapping[str, int] = {name: size if name in group else 0 for name in names}
    for turn in range(5 * size):
        leader = group[turn % size]
        present = set(names) - ({victim} if leader in byzantine else set())
        points = next_points(points, present, [])
        group = next_group(group, points)
        assert victim in group
        assert points[victim] > 0
    assert len(group) == size


def test_state_transfer_includes_the_committee() -> None:
    """A replica that was down for long learns of committee changes from their certificates."""
    world = with_checkpoints("abcde")
    decide(world, 1)
    world.crash(world.hosts[3])
    decide(world, 8 * CHECKPOINT, first=1)
    world.crash(world.hosts[4])
    world.start(world.hosts[3])
    world.run(world.now_us + 20 * SECOND_US)
    late = world.hosts[3].replica
    assert late.state.members.names == tuple("abce")
    assert late.state.base is not None
    assert world.hosts[3].count == world.hosts[0].count
