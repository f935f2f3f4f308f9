"""EA-DPoS: the agent lottery, committee elections and absence reports by supervisors."""

from collections.abc import Mapping

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import SECOND_US, propose, world_of

from gridpact.consensus.dpos.agents.credit import (
    FIRST_CREDIT,
    PUNISHMENT,
    REWARD,
    TRIES,
    UNIT,
    Accuracy,
    Merit,
    draw,
    sort_by_right,
    wins,
)
from gridpact.consensus.dpos.agents.members import ElectedCommittee, Words, read_round, round_bytes
from gridpact.consensus.dpos.agents.messages import AgentMessage, Round, Word
from gridpact.consensus.dpos.agents.protocol import AGENTS
from gridpact.consensus.dpos.agents.replica import AgentVoting
from gridpact.consensus.dpos.hardened.replica import TURN_BLOCKS
from gridpact.consensus.frames import Framing
from gridpact.consensus.state_machine import Overdue, Propose, Reason, Received, Suspect
from gridpact.lab.simulator.world import World
from gridpact.papers.sun23.chains.accuracy import Standing, simulate_elections

BLOCKS = TURN_BLOCKS - 1
SEEDS = [bytes([number]) * 32 for number in range(200)]


def framing(name: str) -> Framing[AgentMessage]:
    return Framing(CHAIN, name, AgentMessage, KeyedHash(name), KeyedHash())


def committee_of(world: World, host: int = 0) -> ElectedCommittee:
    members = world.hosts[host].replica.state.members
    assert isinstance(members, ElectedCommittee)
    return members


def decide(world: World, turns: int, first: int = 0) -> None:
    """Commit blocks for a number of turns, replacing any crashed leader."""
    for number in range(first, first + turns * BLOCKS):
        if world.leader() is None:
            world.step(next(world.up()), Overdue())
            world.run(world.now_us + 20 * SECOND_US)
        propose(world, b"block %d" % number)


def test_an_absent_member_is_not_reelected() -> None:
    """Four of five validators vote, so a round has four turns."""
    world, _ = world_of("abcde", protocol=AGENTS)
    assert committee_of(world).names == tuple("abcd")
    decide(world, 1)
    world.crash(world.hosts[3])
    decide(world, 9, first=100)
    for host in world.up():
        assert host.replica.state.members.names == tuple("abce")
    merits = committee_of(world).merits
    assert merits["d"].credit <= FIRST_CREDIT - PUNISHMENT
    assert merits["a"].credit > FIRST_CREDIT
    assert merits["a"].turns >= 2
    world.start(world.hosts[3])
    decide(world, 1, first=1000)
    assert len({host.count for host in world.hosts}) == 1


def test_completed_turns_are_rewarded() -> None:
    world, _ = world_of("abcd", protocol=AGENTS)
    decide(world, 2)
    merits = committee_of(world).merits
    assert merits["a"] == merits["b"] == Merit(FIRST_CREDIT + REWARD, 1)
    assert merits["c"] == merits["d"] == Merit()


def test_the_lottery_favours_validators_with_more_merit() -> None:
    """A ticket costs at most `TRIES` hashes, and higher merit wins more often."""
    merits = {"rich": Merit(UNIT, 9), "poor": Merit(0, 0)}
    drawn = {name: [draw(seed, name, merits) for seed in SEEDS] for name in merits}
    counts = {name: sum(nonce is not None for nonce in nonces) for name, nonces in drawn.items()}
    assert 1.4 * counts["poor"] < counts["rich"] < len(SEEDS)
    for name, nonces in drawn.items():
        for seed, nonce in zip(SEEDS, nonces, strict=True):
            assert nonce is None or (wins(seed, name, nonce, merits) and nonce < TRIES)
    assert not any(wins(seed, "rich", TRIES + 1, merits) for seed in SEEDS)
    assert not wins(SEEDS[0], "stranger", 0, merits)


def word(name: str, members: ElectedCommittee, named: str = "", absent: str = "") -> Word:
    nonce = draw(members.seed, name, members.merits)
    return Word(0, 0, members.seed, nonce, list(named), list(absent))


def members_of(names: str, merit_by_name: Mapping[str, Merit], seed: bytes) -> ElectedCommittee:
    merits = sorted(merit_by_name.items())
    first = ElectedCommittee(dict.fromkeys(names, 1))
    return ElectedCommittee(dict.fromkeys(first.names, 1), Round(first.queue, merits, seed, "", []))


@given(st.sampled_from(SEEDS), st.sets(st.sampled_from("abcdefgh")))
def test_the_committee_size_is_constant_under_ties(seed: bytes, voters: set[str]) -> None:
    """With equal merits, seven of eight validators are elected for any set of votes."""
    members = members_of("abcdefgh", dict.fromkeys("abcdefgh", Merit()), seed)
    words: Words = [(name, word(name, members, named="h"), b"") for name in sorted(voters)]
    agents = [report for _, report, _ in words if report.nonce is not None]
    committee = members.elect(words)
    assert len(set(committee)) == 7
    assert committee == sorted(committee)
    assert ("h" in committee) or len(agents) <= 2


def test_supervisors_have_the_highest_merit_and_decide_by_majority() -> None:
    merits = {name: Merit(100 * index, index) for index, name in enumerate("abcd")}
    members = members_of("abcd", merits, SEEDS[1])
    assert members.supervisors == ["d", "c", "b"]
    assert members.supervisors == sort_by_right("abcd", merits, SEEDS[1])[:3]
    reports: Words = [(name, word(name, members, absent="c"), b"") for name in "abd"]
    assert members.absent(reports) == {"c"}
    assert members.absent(reports[:2]) == set(), "a does not supervise, so b is alone"


def test_a_forged_ticket_is_suspected_and_changes_nothing() -> None:
    world, _ = world_of("abcd", protocol=AGENTS)
    replica = world.hosts[1].replica
    before = AGENTS.state_hash(replica)
    members = committee_of(world)
    nonce = next(n for n in range(TRIES) if not wins(members.seed, "d", n, members.merits))
    forged = msgspec.structs.replace(word("d", members), nonce=nonce)
    effects = replica.step(Received("d", framing("d").seal(forged, "b")), 0)
    assert [effect.reason for effect in effects if isinstance(effect, Suspect)] == [
        Reason.CONTRADICTION
    ]
    assert AGENTS.state_hash(replica) == before
    assert replica._voting._words["d"][0] != forged


def test_a_leader_that_forges_reports_is_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    """The leader claims that all supervisors missed `b`, but lacks their signatures."""
    honest, validate = AgentVoting._derive_change, AgentVoting._is_valid_change

    def forge(voting, shown, holder, words):  # type: ignore[no-untyped-def]
        if voting._state.name == "a" and holder == "a":
            words = [
                (name, msgspec.structs.replace(report, absent=["b"]), signature)
                for name, report, signature in words
            ]
        return honest(voting, shown, holder, words)

    monkeypatch.setattr(AgentVoting, "_derive_change", forge)
    monkeypatch.setattr(
        AgentVoting,
        "_is_valid_change",
        lambda v, change: v._state.name == "a" or validate(v, change),
    )
    world, _ = world_of("abcd", protocol=AGENTS)
    decide(world, 1)
    propose(world, b"more")
    world.run(world.now_us + 30 * SECOND_US)
    decide(world, 1, first=100)
    merits = committee_of(world, 1).merits
    assert merits["a"].credit == FIRST_CREDIT - PUNISHMENT
    assert merits["b"].credit >= FIRST_CREDIT


def accuracy_of(wrong: str) -> Accuracy:
    return tuple((name, 0 if name == wrong else UNIT) for name in "abcde")


@pytest.mark.parametrize("wrong", ["b", ""])
def test_wrong_carbon_results_cost_the_seat_across_restarts(wrong: str) -> None:
    """The accuracy changes with a turn's last block, which one replica misses."""
    world, _ = world_of("abcde", protocol=AGENTS)
    world.compact_every = 5
    world.accuracy = lambda host: accuracy_of(wrong) if host.count >= 5 * BLOCKS else ()
    decide(world, 4)
    assert committee_of(world).accuracy == ()
    world.crash(world.hosts[4])
    decide(world, 1, first=100)
    assert committee_of(world).accuracy == accuracy_of(wrong)
    world.crash(world.hosts[2])
    world.start(world.hosts[2])
    assert committee_of(world, 2).accuracy == accuracy_of(wrong)
    world.start(world.hosts[4])
    decide(world, 7, first=200)
    (committee,) = {committee_of(world, host).names for host in range(5)}
    assert ("b" in committee) == (not wrong)
    assert (committee_of(world).rank("abcde")[-1] == "b") == bool(wrong)
    assert len({host.count for host in world.hosts}) == 1


def test_a_leader_that_invents_the_accuracy_is_replaced() -> None:
    world, _ = world_of("abcde", protocol=AGENTS)
    world.accuracy = lambda host: accuracy_of("b" if host.name == "a" else "a")
    decide(world, 1)
    world.run(world.now_us + 30 * SECOND_US)
    decide(world, 1, first=100)
    assert committee_of(world, 1).accuracy == accuracy_of("a")
    assert committee_of(world, 1).merits["a"].turns == 0


def test_seniority_does_not_outweigh_wrong_results() -> None:
    merits = {"a": Merit(), "b": Merit(UNIT, 1000)}
    assert sort_by_right("ab", merits, SEEDS[0]) == ["b", "a"]
    assert sort_by_right("ab", merits, SEEDS[0], (("a", UNIT), ("b", 400))) == ["a", "b"]


def test_a_round_without_accuracy_has_its_released_encoding() -> None:
    notes = Round(ElectedCommittee({"a": 1}).queue, [("a", Merit())], SEEDS[0], "a", [])
    released = msgspec.msgpack.encode([[["a"], [], []], [["a", [500, 0]]], SEEDS[0], "a", []])
    assert round_bytes(notes) == released
    assert read_round(released) == notes


def test_a_leader_rejects_requests_while_it_waits_for_the_accuracy() -> None:
    world, _ = world_of("abcd", protocol=AGENTS)
    world.validation_us = SECOND_US * 3 // 10  # the answer then comes after the next request
    for number in range(BLOCKS - 1):
        propose(world, b"block %d" % number)
    leader = world.hosts[0]
    world.step(leader, Propose(1, b"last"))
    while leader.count < BLOCKS:
        world.run(world.now_us + 1000)
    assert not leader.replica.may_propose
    world.step(leader, Propose(2, b"too late"))
    world.run(world.now_us + 2 * SECOND_US)
    assert committee_of(world).merits["a"] == Merit(FIRST_CREDIT + REWARD, 1)


def test_the_study_removes_only_an_inaccurate_member() -> None:
    assert simulate_elections(1, is_wrong=True) == Standing(5, is_elected=False)
    assert simulate_elections(1, is_wrong=False).is_elected
