"""Hardened DPoS: proposer turns, bans, and rejection of forged queues."""

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.unit.consensus.pbft_world import SECOND_US, framing, propose, world_of

from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.consensus.dpos.hardened.queue import (
    BANNED_ELECTIONS,
    FOR_GOOD,
    Equivocation,
    Proposers,
    Queue,
    is_proved,
    queue_bytes,
)
from gridpact.consensus.dpos.hardened.replica import TURN_BLOCKS, QueueVoting
from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.pbft.messages import Commit, PbftMessage, Prepare, PrePrepare, digest_of
from gridpact.consensus.pbft.reconfiguration import Change
from gridpact.consensus.state_machine import Overdue, Reason, Received, Reconfigure, Suspect
from gridpact.lab.simulator.byzantine import ByzantineReplica, equivocate
from gridpact.lab.simulator.world import World

BLOCKS = TURN_BLOCKS - 1
"""Application blocks per turn, excluding the block that ends it."""


def queue_of(world: World, host: int = 0) -> Queue:
    members = world.hosts[host].replica.state.members
    assert isinstance(members, Proposers)
    return members.queue


def propose_all(world: World, count: int, first: int = 0) -> list[str]:
    """Commit blocks, and return the proposer of each."""
    proposers = []
    for number in range(first, first + count):
        if world.leader() is None:
            world.step(next(world.up()), Overdue())
            world.run(world.now_us + 20 * SECOND_US)
        leader = world.leader()
        assert leader is not None
        proposers.append(leader.name)
        propose(world, b"block %d" % number)
    return proposers


def test_each_delegate_proposes_for_one_turn() -> None:
    """Source: [WANG24], 3.3.2, the block production queue."""
    world, _ = world_of("abcd", protocol=SCORE)
    assert propose_all(world, 5 * BLOCKS) == [name for name in "abcda" for _ in range(BLOCKS)]
    assert {host.count for host in world.hosts} == {5 * BLOCKS}


def test_message_count_per_block() -> None:
    world, _ = world_of("abcd", protocol=SCORE)
    before = world.messages
    propose(world, b"block")
    assert world.messages - before == 3 + 2 * 4 * 3


def test_a_failed_proposer_loses_its_turn_and_the_next_elections() -> None:
    """Source: [WANG24], 3.3.2: it loses the right to produce blocks for K elections."""
    world, _ = world_of("abcd", protocol=SCORE)
    propose_all(world, 1)
    world.crash(world.hosts[0])
    assert set(propose_all(world, BLOCKS - 1, first=1)) == {"b"}
    assert queue_of(world, 1) == Queue(["c", "d"], [("a", BANNED_ELECTIONS)])
    world.start(world.hosts[0])
    in_turn = propose_all(world, (2 + 3 * BANNED_ELECTIONS + 1) * BLOCKS, first=100)[::BLOCKS]
    assert in_turn == list("cd" + "bcd" * BANNED_ELECTIONS + "a")
    assert len({host.count for host in world.hosts}) == 1  # a banned delegate still votes


def test_other_delegates_take_over_when_all_queued_ones_fail() -> None:
    members = Proposers(dict.fromkeys("abcd", 1), Queue(["d"], [("a", 1)]))
    assert [members.starter(view) for view in range(5)] == list("dbcad")


def test_all_propose_when_all_are_banned() -> None:
    members = Proposers(dict.fromkeys("ab", 1), Queue(["b"], [("a", 3)]))
    assert members.next_queue(1, "ab", []) == Queue(["a", "b"], [("a", 2), ("b", 2)])


def test_a_membership_change_starts_an_election() -> None:
    world, _ = world_of("abcde", protocol=SCORE)
    propose_all(world, BLOCKS + 1)
    assert queue_of(world).waiting == list("bcde")
    leader = world.leader()
    assert leader is not None
    world.step(leader, Reconfigure(5, tuple((name, 1) for name in "abce")))
    world.run(world.now_us + SECOND_US)
    assert queue_of(world) == Queue(list("abce"), [])
    assert propose_all(world, BLOCKS, first=50) == ["a"] * BLOCKS


def test_a_proposer_that_overruns_its_turn_is_banned(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    honest = QueueVoting._is_due.fget
    assert honest is not None
    is_due = property(lambda voting: voting._state.name != "a" and honest(voting))
    monkeypatch.setattr(QueueVoting, "_is_due", is_due)
    assert_first_proposer_is_banned()


def test_a_proposer_that_forges_the_queue_is_banned(monkeypatch: pytest.MonkeyPatch) -> None:
    honest = QueueVoting._build_turn_end

    def forge(voting: QueueVoting, weights: tuple[tuple[str, int], ...], evidence) -> Change:
        if voting._state.name != "a":
            return honest(voting, weights, evidence)
        return Change(list(weights), queue_bytes(Queue(["a"], [("b", 1000)])))

    monkeypatch.setattr(QueueVoting, "_build_turn_end", forge)
    approve_own(monkeypatch)
    assert_first_proposer_is_banned()


def test_the_end_of_a_turn_cannot_certify_a_key(monkeypatch: pytest.MonkeyPatch) -> None:
    honest = QueueVoting._build_turn_end

    def forge(voting: QueueVoting, *arguments) -> Change:
        keys = (("b", b"a"),) if voting._state.name == "a" else ()
        return msgspec.structs.replace(honest(voting, *arguments), keys=keys)

    monkeypatch.setattr(QueueVoting, "_build_turn_end", forge)
    assert_first_proposer_is_banned()


def approve_own(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make `a` accept every change that it proposes."""
    honest = QueueVoting._is_valid_change

    def is_valid(voting: QueueVoting, change: Change) -> bool:
        return voting._state.name == "a" or honest(voting, change)

    monkeypatch.setattr(QueueVoting, "_is_valid_change", is_valid)


def assert_first_proposer_is_banned() -> None:
    """Run past the end of `a`'s turn, and assert that the others reject its block and ban it."""
    world, checker = world_of("abcd", protocol=SCORE)
    propose_all(world, BLOCKS + 1)
    world.run(world.now_us + 30 * SECOND_US)
    propose_all(world, BLOCKS, first=50)
    queue = queue_of(world, 1)
    assert queue.banned == [("a", BANNED_ELECTIONS)]
    assert "a" not in queue.waiting
    assert len(checker.payloads) >= 2 * BLOCKS


@pytest.mark.parametrize("hides", [True, False])
def test_an_equivocating_delegate_is_banned_permanently(hides: bool) -> None:
    """`d` receives a conflicting block, and submits both votes as evidence when its turn ends."""

    def tamper(message: PbftMessage) -> PbftMessage | None:
        if isinstance(message, PrePrepare) and message.payload == b"block 0":
            return PrePrepare(message.view, message.height, b"other")
        if isinstance(message, Prepare) and message.height == 1:
            digest = digest_of(b"other")
            return Prepare(message.view, message.height, digest, digest)
        return None if hides and isinstance(message, Commit) and message.height == 1 else message

    def make_byzantine(honest: PbftReplica) -> ByzantineReplica:
        return ByzantineReplica(honest, equivocate(framing("a"), PbftMessage, "d", tamper))

    world, checker = world_of("abcd", protocol=SCORE, byzantine={"a": make_byzantine})
    propose_all(world, 1)
    world.run(world.now_us + 10 * SECOND_US)
    propose_all(world, 4 * BLOCKS - 1, first=1)
    assert checker.payloads == [b"block %d" % number for number in range(4 * BLOCKS)]
    queue = queue_of(world)
    assert queue.waiting == list("bcd")
    assert queue.banned == [("a", FOR_GOOD - 1)]
    (evidence,) = queue.doubled
    assert is_proved(evidence, framing("b").vouches)
    assert not is_proved(msgspec.structs.replace(evidence, name="b"), framing("b").vouches)


def test_forged_evidence_bans_the_accuser_and_not_the_accused(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    honest = QueueVoting._list_evidence

    def accuse(voting: QueueVoting) -> list[Equivocation]:
        vote = Prepare(0, 1, digest_of(b"one"), b"one")
        signed = (vote, "a", framing("a").signature(vote, "a"))
        other = msgspec.structs.replace(vote, digest=digest_of(b"other"))
        forged = (other, "a", framing("a").signature(other, "a"))
        if voting._state.name == "a":
            voting._doubled["b"] = Equivocation("b", (signed, forged))
        return honest(voting)

    monkeypatch.setattr(QueueVoting, "_list_evidence", accuse)
    approve_own(monkeypatch)
    assert_first_proposer_is_banned()


def test_a_sole_delegate_succeeds_itself_and_learners_follow() -> None:
    """With one delegate, each block commits within the step that proposes it."""
    world, _ = world_of("ab", weights={"a": 1}, protocol=SCORE)
    propose_all(world, 1)
    world.crash(world.hosts[1])
    propose_all(world, 3 * BLOCKS, first=1)
    decided = world.hosts[0].replica.state.decided
    assert [record.height for record in decided] == list(range(1, len(decided) + 1))
    world.start(world.hosts[1])
    world.run(world.now_us + SECOND_US)
    assert [host.count for host in world.hosts] == [3 * BLOCKS + 1] * 2


def test_a_banned_delegate_votes_but_cannot_propose() -> None:
    world, _ = world_of("abcd", protocol=SCORE)
    propose_all(world, 1)
    world.crash(world.hosts[0])
    propose_all(world, BLOCKS - 1, first=1)
    world.start(world.hosts[0])
    world.run(world.now_us + 5 * SECOND_US)
    replica, view = world.hosts[1].replica, world.hosts[1].replica.state.view
    before = SCORE.state_hash(replica)
    block = PrePrepare(view, replica.state.height + 1, b"of a")
    effects = replica.step(Received("a", framing("a").seal(block, "b")), 0)
    assert [effect.reason for effect in effects if isinstance(effect, Suspect)] == [
        Reason.CONTRADICTION
    ]
    assert SCORE.state_hash(replica) == before
    world.crash(world.hosts[3])
    propose_all(world, 1, first=50)  # the quorum needs the vote of a
    assert queue_of(world).banned == [("a", BANNED_ELECTIONS)]


@given(st.lists(st.integers(0, 6), min_size=1, max_size=40))
def test_there_is_always_a_proposer_and_none_starves(
    failures: list[int],
) -> None:
    """Each number is the count of leaders replaced in one turn."""
    members = Proposers(dict.fromkeys("abcd", 1))
    missed = dict.fromkeys("abcd", 0)
    for replaced in failures:
        assert members.queue.waiting
        assert {members.starter(view) for view in range(4)} == set("abcd")
        leader, failed = members.starter(replaced), members.failed_in(replaced)
        assert leader not in failed
        queue = members.next_queue(replaced, "abcd", [])
        bans = dict(queue.banned)
        assert all(0 < left <= BANNED_ELECTIONS for left in bans.values())
        for name in missed:
            is_idle = name != leader and name not in failed
            missed[name] = missed[name] + 1 if is_idle else 0
        assert max(missed.values()) <= 4 * (BANNED_ELECTIONS + 1)
        members = Proposers(dict.fromkeys("abcd", 1), queue)
