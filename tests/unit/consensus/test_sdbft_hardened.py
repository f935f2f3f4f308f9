"""Hardened SDBFT: under synchrony it survives the paper's fork, and each safeguard is needed."""

import pytest
from tests.unit.consensus.pbft_world import SECOND_US, Answers, framing, propose, world_of

from gridpact.consensus.pbft.messages import Certificate, Prepare, PrePrepare, digest_of
from gridpact.consensus.sdbft.hardened.messages import Claim, Shown
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.sdbft.hardened.voting import SynchronousVoting
from gridpact.consensus.state_machine import (
    Effect,
    Event,
    Judge,
    Late,
    Overdue,
    Propose,
    ReadRequest,
    Received,
    Reconfigure,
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


def replace_delegates(world: World, names: str) -> None:
    world.step(world.leader(), Reconfigure(1, tuple((name, 1) for name in names)))
    world.run(world.now_us + SECOND_US)


def deliver(replica, sender: str, message) -> list[Effect]:
    frame = framing(sender).seal(message, replica.name)
    return replica.step(Received(sender, frame), replica.state.now_ms)


@pytest.mark.parametrize(("signers", "is_current"), [("ab", False), ("de", True)])
def test_only_a_certificate_of_the_current_delegates_locks_a_block(signers, is_current) -> None:
    world, _ = world_of("abcde", weights=dict.fromkeys("abc", 1), protocol=HARDENED)
    replace_delegates(world, "cde")
    replica = world.hosts[2].replica
    view, height = replica.state.view, replica.state.height + 1
    block = (view if is_current else 0, height, digest_of(b"block"), b"subject")
    signatures = [(name, framing(name).signature(Prepare(*block), "d")) for name in signers]
    deliver(replica, "d", Shown(view, height, Certificate(*block, "d", signatures)))
    assert (replica.state.locked is not None) is is_current


@pytest.mark.parametrize(("echoed", "is_considered"), [(b"block", True), (b"other", False)])
def test_a_late_delegate_sees_a_conflict_before_the_proposal(echoed, is_considered) -> None:
    world, _ = world_of("abcd", weights=dict.fromkeys("abc", 1), protocol=HARDENED)
    for host in world.hosts:
        host.links[3].cut += 1
    replace_delegates(world, "bcd")
    state, late = world.hosts[1].replica.state, world.hosts[3].replica
    place, leader = (state.view, state.height + 1), state.leader
    (other,) = {"b", "c"} - {leader}
    deliver(late, leader, PrePrepare(*place, b"block"))
    deliver(late, leader, Prepare(*place, digest_of(b"block"), b"subject"))
    vote = (*place, digest_of(echoed), b"subject")
    deliver(late, other, Claim(*vote, other, framing(leader).signature(Prepare(*vote), other)))
    effects = deliver(late, other, state.period.shown)
    assert any(isinstance(effect, Judge) for effect in effects) is is_considered
