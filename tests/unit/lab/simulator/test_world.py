"""Unit tests of the simulator's components."""

import os
import subprocess
import sys
from dataclasses import replace
from random import Random

import pytest
from tests.support.searches import search, sized

from gridpact.consensus.frames import Framing
from gridpact.consensus.raft import Profile, RaftMessage, RaftReplica
from gridpact.consensus.raft.messages import VoteReply
from gridpact.consensus.state_machine import Reason, Send, Suspect
from gridpact.lab.simulator import Trial, Violation, plan_of
from gridpact.lab.simulator.byzantine import (
    ByzantineReplica,
    MessageFilter,
    equivocate,
    only_to,
    other_payloads,
    two_faced,
    with_twins,
)
from gridpact.lab.simulator.disk import Disk
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.linearizability import Operation, check_linearizable
from gridpact.lab.simulator.network import LATENCIES, Link, NetworkPlan, delays, slowest_us
from gridpact.lab.simulator.quorums import QuorumChecker
from gridpact.lab.simulator.trial import run_plan

HARDENED = Profile.HARDENED


# Disk and keys


def test_a_cut_anywhere_leaves_a_prefix_of_the_records() -> None:
    records = (b"one", b"", b"three" * 40)
    kept = set()
    for permille in range(1001):
        disk = Disk()
        disk.writing = records
        disk.crash(permille)
        assert disk.records == list(records[: len(disk.records)])
        kept.add(len(disk.records))
    assert kept == {0, 1, 2, 3}


@pytest.mark.parametrize(("kept", "left"), [(0, []), (1000, [b"a", b"b"]), (600, [b"a"])])
def test_a_crash_keeps_complete_records(kept: int, left: list[bytes]) -> None:
    disk = Disk()
    disk.writing = (b"a", b"b")
    disk.crash(kept)
    assert disk.records == left
    assert disk.writing == ()


def test_nobody_signs_for_another() -> None:
    keys = Keyring(b"secret")
    signature = keys.signer("a").sign(b"data")
    keys.signer("b")
    assert keys.verify("a", b"data", signature)
    assert not keys.verify("b", b"data", signature)
    assert not keys.verify("a", b"other", signature)
    assert not keys.verify("c", b"data", signature)
    assert not Keyring(b"other secret").verify("a", b"data", signature)


# Links


@pytest.mark.parametrize("model", LATENCIES)
def test_delays_are_positive_and_seeded(model: str) -> None:
    tables = delays(model, 1000, 4, Random(1))
    assert tables == delays(model, 1000, 4, Random(1))
    assert min(min(table) for row in tables for table in row) >= 1
    assert slowest_us(tables) >= 1000 // 2


def test_links_lose_double_and_keep_order() -> None:
    random = Random(1)
    link = Link([10, 500], ordered=True)
    times = [at for moment in range(100) for at in link.arrivals(moment, random)]
    assert times == sorted(times)
    assert len(times) == 100
    link.duplicated = 1.0
    assert len(link.arrivals(0, random)) == 2
    link.lost = 1.0
    assert link.arrivals(0, random) == ()
    link.lost, link.cut = 0.0, 1
    assert link.arrivals(0, random) == ()


# Histories and quorums


def operation(began: int, ended: float, height: int, payload: bytes = b"") -> Operation:
    made = Operation(0, began, payload)
    made.ended_us, made.height = ended, height
    return made


@pytest.mark.parametrize(
    "history",
    [
        [operation(0, 5, 3, b"w"), operation(6, 7, 3)],
        [operation(0, 9, 3, b"w"), operation(2, 3, 0), operation(4, 5, 3)],
        [operation(0, float("inf"), 3, b"w"), operation(4, 5, 3), operation(6, 7, -1, b"x")],
    ],
)
def test_linearizable_histories_pass(history: list[Operation]) -> None:
    check_linearizable(history)


@pytest.mark.parametrize(
    "history",
    [
        [operation(0, 5, 3, b"w"), operation(6, 7, 2)],
        [operation(0, 5, 3, b"w"), operation(6, 7, 2, b"x")],
        [operation(0, 5, 3), operation(6, 7, 3, b"w")],
        [operation(0, 5, 3), operation(6, 7, 2), operation(1, 9, 3, b"w")],
    ],
)
def test_non_linearizable_histories_fail(history: list[Operation]) -> None:
    with pytest.raises(Violation, match="linearizability"):
        check_linearizable(history)


def test_quorums_of_neighbours_must_meet() -> None:
    checker = QuorumChecker("abcde")
    checker.record_commit(1, 4, "ab")
    checker.record_election(1, 3, "cde")  # earlier than the decision
    checker.record_election(3, 9, "cde")  # two configurations later
    checker.record_election(2, 9, "bcd")
    with pytest.raises(Violation, match="quorums meet"):
        checker.record_election(2, 9, "cde")
    with pytest.raises(Violation, match="quorums meet"):
        checker.record_commit(3, 8, "ab")


# Runs


def test_a_run_does_not_depend_on_the_order_of_hashes() -> None:
    code = (
        "from gridpact.lab.simulator import plan_of;"
        "from gridpact.lab.simulator.trial import run_plan;"
        "from gridpact.consensus.raft import Profile;"
        "print(run_plan(plan_of('weighted-raft', Profile.HARDENED, 3)))"
    )
    printed = {
        subprocess.run(
            [sys.executable, "-c", code],
            env={**os.environ, "PYTHONHASHSEED": seed, "PYTHONPATH": os.pathsep.join(sys.path)},
            capture_output=True,
            check=True,
        ).stdout
        for seed in ("1", "2")
    }
    assert len(printed) == 1
    assert b"rule=''" in next(iter(printed))


@search
def test_a_schedule_without_faults_is_quiet() -> None:
    for seed in range(sized(2, 8)):
        plan = plan_of("raft", HARDENED, seed, kinds=())
        assert plan.actions == ()
        outcome = run_plan(plan)
        assert outcome.rule == ""
        assert outcome.elections == 1


def small(actions: tuple[Action, ...], members: int, spare: int) -> Trial:
    plan = plan_of("raft", HARDENED, 1, kinds=())
    hosts = members + spare
    tables = [[[1000]] * hosts] * hosts
    return Trial(
        replace(
            plan,
            weights={f"n{place}": 1 for place in range(members)},
            spare=spare,
            network=NetworkPlan("constant", tables, ordered=True, lost=0.0, duplicated=0.0),
            ppm=(0,) * hosts,
            actions=actions,
        )
    )


def test_a_leader_that_joined_meanwhile_is_heard() -> None:
    """Only the new leader has the log entries that show its membership."""
    unit_us = small((), 3, 1).plan.unit_us
    trial = small(
        (
            Action(3 * unit_us, 23 * unit_us, "deaf", (0b0010,)),
            Action(5 * unit_us, 5 * unit_us, "members", (1, 1, 1, 1)),
            Action(8 * unit_us, 8 * unit_us, "transfer", (3,)),
        ),
        3,
        1,
    )
    outcome = trial.run()
    assert outcome.rule == "", outcome.words
    assert "n3" in trial.checker.leaders.values()


# Byzantine replicas, which are outside Raft's fault model


def withhold(random: Random, share: float) -> MessageFilter:
    """Drop a share of all messages."""
    return lambda send: () if random.random() < share else (send,)


def tamper(random: Random) -> MessageFilter:
    """Change one byte of each frame without signing it again."""

    def alter(send: Send) -> tuple[Send]:
        data = bytearray(send.data)
        data[random.randrange(len(data))] ^= random.randint(1, 255)
        return (Send(send.peer, bytes(data)),)

    return alter


def every_vote(message: RaftMessage) -> RaftMessage:
    """Turn every vote reply into a grant."""
    if isinstance(message, VoteReply) and not message.trial:
        return VoteReply(message.term, granted=True, trial=False)
    return message


def byzantine_violations(
    name: str, make: object, profile: Profile = HARDENED, runs: int | None = None
) -> set[str]:
    """Return the properties violated in several runs with one Byzantine replica."""

    def replica(own: str, stored, rules, random, framing, contacts):  # type: ignore[no-untyped-def]
        honest = RaftReplica(own, stored, rules, random, framing, contacts)
        return make(honest, framing) if own == name else honest  # type: ignore[operator]

    violated = set()
    for seed in (1, 5, 8, 11, 46, 49)[:runs]:
        plan = plan_of("raft", profile, seed)
        violated.add(run_plan(plan, replica=replica).rule)
    return violated


def test_a_leader_that_equivocates_breaks_raft() -> None:
    def make(honest: RaftReplica, framing: Framing[RaftMessage]) -> ByzantineReplica:
        peers = ("n1", "n3", "n5")
        return ByzantineReplica(honest, equivocate(framing, RaftMessage, peers, other_payloads))

    assert byzantine_violations("n0", make) & {"log matching", "state machine agreement"}


def test_a_voter_that_grants_every_vote_breaks_raft() -> None:
    def make(honest: RaftReplica, framing: Framing[RaftMessage]) -> ByzantineReplica:
        return ByzantineReplica(
            honest, equivocate(framing, RaftMessage, ("n1", "n2", "n3", "n4", "n5"), every_vote)
        )

    violated = byzantine_violations(
        "n0", make, Profile.PAPER
    )  # Without pre-votes, elections are contested.
    assert {"one leader per term", "leader completeness"} <= violated


@search
def test_dropped_or_garbled_messages_preserve_safety() -> None:
    def silent(honest: RaftReplica, framing: Framing[RaftMessage]) -> ByzantineReplica:
        return ByzantineReplica(honest, withhold(Random(1), 0.5))

    def choosy(honest: RaftReplica, framing: Framing[RaftMessage]) -> ByzantineReplica:
        return ByzantineReplica(honest, only_to(("n1",)))

    def garbles(honest: RaftReplica, framing: Framing[RaftMessage]) -> ByzantineReplica:
        return ByzantineReplica(honest, tamper(Random(1)))

    for make in (silent, choosy, garbles):
        assert byzantine_violations("n0", make, runs=sized(2, None)) <= {"", "liveness"}


def test_twins_with_one_key_break_raft() -> None:
    violated = {
        run_plan(with_twins(plan_of("raft", HARDENED, seed))).rule for seed in (0, 15, 18, 49)
    }
    assert {"leader completeness", "log matching"} <= violated


@pytest.mark.parametrize(
    ("protocol", "byzantine_count", "members"), [("pbft", 1, 4), ("sdbft", 1, 3), ("sdbft", 2, 5)]
)
@search
def test_equivocation_below_the_threshold_causes_no_fork(
    protocol: str, byzantine_count: int, members: int
) -> None:
    """Each twin talks to half of the other replicas, and there are no other faults."""
    plans = [
        two_faced(plan_of(protocol, HARDENED, seed, ()), byzantine_count, members)
        for seed in range(sized(2, 6))
    ]
    assert {run_plan(plan).rule for plan in plans} == {""}


def test_a_tampered_frame_is_suspected() -> None:
    keys = Keyring(b"secret")
    framing = {
        name: Framing[RaftMessage](b"c" * 32, name, RaftMessage, keys.signer(name), keys)
        for name in "ab"
    }
    sent = Send("b", framing["a"].seal(VoteReply(1, granted=True, trial=False), "b"))
    for place in range(20):
        (bad,) = tamper(Random(place))(sent)
        opened = framing["b"].open("a", bad.data, ("a", "b"))
        assert isinstance(opened, Suspect)
        assert opened.reason in set(Reason)
