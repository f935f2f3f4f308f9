"""EA-DPoS: a lottery draws agents, they elect who decides, and supervisors see who is away."""

from __future__ import annotations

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
    Merit,
    draw,
    sort_by_right,
    wins,
)
from gridpact.consensus.dpos.agents.members import ElectedCommittee, Words
from gridpact.consensus.dpos.agents.messages import AgentMessage, Round, Word
from gridpact.consensus.dpos.agents.protocol import AGENTS
from gridpact.consensus.dpos.agents.replica import AgentVoting
from gridpact.consensus.dpos.hardened.replica import TURN_BLOCKS
from gridpact.consensus.frames import Framing
from gridpact.consensus.state_machine import Overdue, Reason, Received, Suspect
from gridpact.lab.simulator.world import World

BLOCKS = TURN_BLOCKS - 1
SEEDS = [bytes([number]) * 32 for number in range(200)]


def framing(name: str) -> Framing[AgentMessage]:
    return Framing(CHAIN, name, AgentMessage, KeyedHash(name), KeyedHash())


def elected(world: World, host: int = 0) -> ElectedCommittee:
    members = world.hosts[host].replica.state.members
    assert isinstance(members, ElectedCommittee)
    return members


def decide(world: World, turns: int, first: int = 0) -> None:
    """Let turns pass; a leader that is away is missed."""
    for number in range(first, first + turns * BLOCKS):
        if world.leader() is None:
            world.step(next(world.up()), Overdue())
            world.run(world.now_us + 20 * SECOND_US)
        propose(world, b"block %d" % number)


def test_who_is_away_is_not_elected_again() -> None:
    """Five validators, of whom four decide; a round has four turns."""
    world, _ = world_of("abcde", protocol=AGENTS)
    assert elected(world).names == tuple("abcd")
    decide(world, 1)
    world.crash(world.hosts[3])
    decide(world, 9, first=100)
    for host in world.up():
        assert host.replica.state.members.names == tuple("abce")
    merits = elected(world).merits
    assert merits["d"].credit <= FIRST_CREDIT - PUNISHMENT
    assert merits["a"].credit > FIRST_CREDIT
    assert merits["a"].turns >= 2
    world.start(world.hosts[3])
    decide(world, 1, first=1000)
    assert len({host.count for host in world.hosts}) == 1


def test_rewards_are_for_turns_that_are_led_to_their_end() -> None:
    world, _ = world_of("abcd", protocol=AGENTS)
    decide(world, 2)
    held = elected(world).merits
    assert held["a"] == held["b"] == Merit(FIRST_CREDIT + REWARD, 1)
    assert held["c"] == held["d"] == Merit()


def test_agents_are_drawn_by_what_they_have_earned() -> None:
    """Each ticket costs at most so many hashes, and who has earned more draws more of them."""
    held = {"rich": Merit(UNIT, 9), "poor": Merit(0, 0)}
    drawn = {name: [draw(seed, name, held) for seed in SEEDS] for name in held}
    counts = {name: sum(nonce is not None for nonce in found) for name, found in drawn.items()}
    assert 1.4 * counts["poor"] < counts["rich"] < len(SEEDS)
    for name, found in drawn.items():
        for seed, nonce in zip(SEEDS, found, strict=True):
            assert nonce is None or (wins(seed, name, nonce, held) and nonce < TRIES)
    assert not any(wins(seed, "rich", TRIES + 1, held) for seed in SEEDS)
    assert not wins(SEEDS[0], "stranger", 0, held)


def word(name: str, members: ElectedCommittee, named: str = "", absent: str = "") -> Word:
    nonce = draw(members.seed, name, members.merits)
    return Word(0, 0, members.seed, nonce, list(named), list(absent))


def members_of(names: str, held: Mapping[str, Merit], seed: bytes) -> ElectedCommittee:
    merits = sorted(held.items())
    first = ElectedCommittee(dict.fromkeys(names, 1))
    return ElectedCommittee(dict.fromkeys(first.names, 1), Round(first.queue, merits, seed, "", []))


@given(st.sampled_from(SEEDS), st.sets(st.sampled_from("abcdefgh")))
def test_ties_everywhere_elect_as_many_as_always(seed: bytes, voters: set[str]) -> None:
    """All have earned the same; whoever votes, and for whom, seven of eight decide."""
    members = members_of("abcdefgh", dict.fromkeys("abcdefgh", Merit()), seed)
    words: Words = [(name, word(name, members, named="h"), b"") for name in sorted(voters)]
    agents = [each for _, each, _ in words if each.nonce is not None]
    found = members.elect(words)
    assert len(set(found)) == 7
    assert found == sorted(found)
    assert ("h" in found) or len(agents) <= 2


def test_supervisors_have_earned_most_and_most_of_them_must_agree() -> None:
    held = {name: Merit(100 * place, place) for place, name in enumerate("abcd")}
    members = members_of("abcd", held, SEEDS[1])
    assert members.supervisors == ["d", "c", "b"]
    assert members.supervisors == sort_by_right("abcd", held, SEEDS[1])[:3]
    told: Words = [(name, word(name, members, absent="c"), b"") for name in "abd"]
    assert members.absent(told) == {"c"}
    assert members.absent(told[:2]) == set(), "a does not supervise, so b is alone"


def test_a_forged_ticket_is_suspected_and_changes_nothing() -> None:
    world, _ = world_of("abcd", protocol=AGENTS)
    one = world.hosts[1].replica
    before = AGENTS.state_hash(one)
    members = elected(world)
    nonce = next(n for n in range(TRIES) if not wins(members.seed, "d", n, members.merits))
    forged = msgspec.structs.replace(word("d", members), nonce=nonce)
    effects = one.step(Received("d", framing("d").seal(forged, "b")), 0)
    assert [effect.reason for effect in effects if isinstance(effect, Suspect)] == [
        Reason.CONTRADICTION
    ]
    assert AGENTS.state_hash(one) == before
    assert one._voting._words["d"][0] != forged


def test_a_leader_that_forges_words_is_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    """It says that all supervisors miss `b`; without their signatures nobody believes it."""
    honest, judge = AgentVoting._derive_change, AgentVoting._is_valid_change

    def forge(voting, shown, holder, words):  # type: ignore[no-untyped-def]
        if voting._state.name == "a" and holder == "a":
            words = [
                (name, msgspec.structs.replace(each, absent=["b"]), signature)
                for name, each, signature in words
            ]
        return honest(voting, shown, holder, words)

    monkeypatch.setattr(AgentVoting, "_derive_change", forge)
    monkeypatch.setattr(
        AgentVoting, "_is_valid_change", lambda v, change: v._state.name == "a" or judge(v, change)
    )
    world, _ = world_of("abcd", protocol=AGENTS)
    decide(world, 1)
    propose(world, b"more")
    world.run(world.now_us + 30 * SECOND_US)
    decide(world, 1, first=100)
    merits = elected(world, 1).merits
    assert merits["a"].credit == FIRST_CREDIT - PUNISHMENT
    assert merits["b"].credit >= FIRST_CREDIT
