"""Hardened SDBFT: under synchrony it survives the paper's fork, and each safeguard is needed."""

from __future__ import annotations

import pytest
from tests.unit.consensus.pbft_world import SECOND_US, Answers, propose, world_of

from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.sdbft.hardened.voting import SynchronousVoting
from gridpact.consensus.state_machine import (
    Effect,
    Event,
    Late,
    Overdue,
    Propose,
    ReadRequest,
)
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.world import World


@pytest.mark.parametrize("count", [1, 3, 4, 5])
def test_each_delegate_leads_for_one_block(count: int) -> None:
    """Source: [AEPS22], 2.2: the leader rotates with every round."""
    world, checker = world_of("abcdefg"[:count], protocol=HARDENED)
    leaders = []
    others = count - 1
    for number in range(count + 1):
        before = world.messages
        leader = world.leader()
        assert leader is not None
        leaders.append(leader.name)
        propose(world, b"block %d" % number)
        # proposal, votes, echoes of the leader's vote, commits with prepared certificates
        expected = others + count * others + others * others + 2 * count * others
        assert world.messages - before == expected
    assert leaders == [*"abcdefg"[:count], "a"]
    assert checker.payloads == [b"block %d" % number for number in range(count + 1)]
    assert {host.count for host in world.hosts} == {count + 1}


def test_a_crashed_leader_is_skipped() -> None:
    world, checker = world_of("abc", protocol=HARDENED)
    world.crash(world.hosts[0])
    world.step(world.hosts[2], Overdue())
    world.run(world.now_us + 20 * SECOND_US)
    assert {host.replica.leader for host in world.up()} == {"b"}
    propose(world, b"block")
    assert checker.payloads == [b"block"]


def test_a_read_during_a_commit_is_redirected_to_the_next_leader() -> None:
    world, _ = world_of("abc", protocol=HARDENED)
    world.clients = answers = Answers()
    world.step(world.hosts[0], Propose(1, b"block"))
    world.run(world.now_us + 1_000)
    world.step(world.hosts[0], ReadRequest(2))
    world.run(world.now_us + SECOND_US)
    assert (answers.ready_at, answers.refused_at) == ([], ["a"])


@pytest.mark.parametrize(("delay_us", "is_late"), [(20_000, False), (200_000, True)])
def test_delegates_report_violations_of_the_synchrony_bound(delay_us: int, is_late: bool) -> None:
    world, _ = world_of("abc", protocol=HARDENED, delay_us=delay_us)
    reports: list[Late] = []
    replica = world.hosts[1].replica
    step = replica.step

    def recording_step(event: Event, now_ms: int) -> list[Effect]:
        effects = step(event, now_ms)
        reports.extend(effect for effect in effects if isinstance(effect, Late))
        return effects

    replica.step = recording_step
    propose(world, b"block")
    world.run(world.now_us + 5 * SECOND_US)
    assert bool(reports) is is_late
    assert all(late.took_ms > late.bound_ms for late in reports)


def run_equivocation() -> World:
    """Let the first of three leaders propose one block to `b` and another to `c`."""
    world, _ = world_of("abca", protocol=HARDENED)
    first, b, c, second = world.hosts
    for here, there in ((first, c), (second, b), (first, second)):
        here.links[there.index].cut += 1
        there.links[here.index].cut += 1
    world.step(first, Propose(1, b"for b"))
    world.step(second, Propose(1, b"for c"))
    world.run(world.now_us + SECOND_US // 2)
    return world


def test_an_equivocating_leader_causes_no_fork() -> None:
    """Two majorities share only the Byzantine delegate, which forks the paper profile."""
    world = run_equivocation()
    world.run(world.now_us + 20 * SECOND_US)
    leader = world.leader()
    assert leader is not None
    assert leader.name != "a"
    propose(world, b"honest")
    honest = world.hosts[1:3]
    assert len({host.count for host in honest}) == 1
    assert honest[0].count >= 1


def test_mutant_that_commits_without_waiting_forks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SynchronousVoting, "may_commit", lambda _: True)
    with pytest.raises(Violation, match="state machine agreement"):
        run_equivocation()


def test_mutant_that_does_not_echo_forks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SynchronousVoting, "echo", lambda _self, _claim: True)
    with pytest.raises(Violation, match="state machine agreement"):
        run_equivocation()
