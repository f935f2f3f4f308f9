"""The vote of [WANG24], section 3.3.2: a block needs N/2 votes of the other N - 1 delegates."""

from hashlib import sha256
from itertools import combinations
from typing import Any

import msgspec
import pytest
from tests.support.raft_harness import CHAIN, KeyedHash
from tests.unit.consensus.pbft_world import world_of

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.dpos.hardened.protocol import SCORE
from gridpact.consensus.frames import Framing
from gridpact.consensus.sdbft import SdbftMessage
from gridpact.consensus.sdbft.certificates import Certificate
from gridpact.consensus.sdbft.messages import Approval, Publication
from gridpact.consensus.state_machine import Overdue, Propose, Received, Suspect
from gridpact.lab.simulator.faults import Action, arrange
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders import search
from gridpact.lab.simulator.orders.start_states import FIRST, beginnings_of
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.simulator.timed.replicas import SECOND_US
from gridpact.papers.wang24.delegates.partition import PARTITION_US, halves_fork, run_partition

PAPER: Any = PAPERS["score-dpos"]
DIGEST = sha256(b"block").digest()


def forks(protocol: Any, names: str, side: str) -> bool:
    """Return whether two delegates commit different blocks at one height during a partition."""
    world, _ = world_of(names, protocol=protocol)
    try:
        run_partition(world, side)
    except Violation as violation:
        if violation.rule != "state machine agreement":
            raise
        return True
    return False


def framing_of(name: str) -> Framing[SdbftMessage]:
    return Framing[SdbftMessage](CHAIN, name, SdbftMessage, KeyedHash(name), KeyedHash())


def sign_votes(voters: str) -> list[tuple[str, bytes]]:
    """Return votes for the first block, which `a` proposes."""
    approval = Approval(1, 0, DIGEST, DIGEST)
    return [(name, framing_of(name).signature(approval, "a")) for name in voters]


@pytest.mark.parametrize("names", ["abcd", "abcde", "abcdef"])
def test_no_partition_of_honest_delegates_forks(names: str) -> None:
    others = "12345"[: len(names) - 1]
    for size in range(len(others)):
        for side in combinations(others, size):
            assert not forks(PAPER, names, "0" + "".join(side))


@pytest.mark.parametrize(("side", "commits"), [("01", False), ("012", True)])
def test_a_proposer_of_four_needs_two_other_delegates(side: str, commits: bool) -> None:
    world, _ = world_of("abcd", protocol=PAPER)
    mask = sum(1 << int(index) for index in side)
    arrange(world, [Action(world.now_us, world.now_us + PARTITION_US, "partition", (mask,))])
    world.step(world.hosts[0], Propose(1, b"one"))
    world.run(world.now_us + SECOND_US)
    assert bool(world.hosts[0].replica.height) == commits


@pytest.mark.parametrize(
    ("names", "voters", "is_enough"),
    [
        ("abc", "ab", False),
        ("abc", "bc", True),
        ("abcd", "ab", False),
        ("abcd", "bb", False),
        ("abcd", "bc", True),
        ("abcde", "abc", False),
        ("abcde", "bcd", True),
    ],
)
def test_neither_proofs_nor_delegates_count_the_proposers_vote(
    names: str, voters: str, is_enough: bool
) -> None:
    members = configuration_of(0, dict.fromkeys(names, 1))
    proof = msgspec.msgpack.encode(Certificate(1, 0, DIGEST, sign_votes(voters)))
    assert PAPER.proves(proof, DIGEST, CHAIN, members, KeyedHash()) == is_enough
    assert not PAPER.proves(proof[:-1], DIGEST, CHAIN, members, KeyedHash())

    world, _ = world_of(names, protocol=PAPER)
    frame = framing_of("a").seal(Publication(1, 0, DIGEST, DIGEST, sign_votes(voters)), "b")
    effects = world.hosts[1].replica.step(Received("a", frame), 0)
    assert any(isinstance(effect, Suspect) for effect in effects) != is_enough


@pytest.mark.parametrize("protocol", [PAPER, SCORE], ids=["paper", "hardened"])
def test_one_delegate_that_equivocates_across_a_partition_does_not_fork_four(protocol: Any) -> None:
    assert not forks(protocol, "abcda", "012")
    assert not forks(protocol, "abcda", "01")


def test_two_byzantine_delegates_of_six_fork_it_if_honest_ones_accept_different_blocks() -> None:
    """`a` and `b` run on both sides, so each side has a proposer and three votes."""
    assert forks(PAPER, "abcdefab", "0123")


def test_without_the_exchange_of_hashes_a_proposer_cut_off_after_the_votes_forks() -> None:
    """This is a gap of our profile: the paper's delegates would approve only one content."""
    world, _ = world_of("abcd", protocol=PAPER)
    first, second, *_ = world.hosts
    world.step(first, Propose(1, b"one"))
    while not first.replica.height:
        world.run(world.now_us + 100)
    arrange(world, [Action(world.now_us, world.now_us + PARTITION_US, "partition", (1,))])
    for host in world.hosts[1:]:
        world.step(host, Overdue())
    world.run(world.now_us + 3 * SECOND_US // 2)
    world.step(second, Propose(1, b"other"))
    with pytest.raises(Violation, match="state machine agreement"):
        world.run(world.now_us + SECOND_US)


def test_the_explored_group_outlives_a_crash() -> None:
    """Three delegates would not, because the proposer needs both other votes."""
    assert {search(PAPER, start, 1).rule for start in beginnings_of(PAPER).values()} == {""}
    assert search(PAPER, beginnings_of(PAPERS["sdbft"])[FIRST], 1).rule != ""


def test_the_halves_fork_if_the_proposer_counts_itself(monkeypatch: pytest.MonkeyPatch) -> None:
    """This mutant shows that the study's check can fail."""
    assert not halves_fork(PAPER)
    for name in ("_count", "_is_signed"):
        monkeypatch.delattr(PAPER.replica_kind, name)
    monkeypatch.setattr(type(PAPER), "proves", staticmethod(lambda *_: True))
    assert halves_fork(PAPER)
