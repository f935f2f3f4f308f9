"""Every protocol under seeded faults, and every invariant checker against a mutant.

Each seed that ever failed is kept as a regression test, with the bug that it exposed.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cache

import pytest
from tests.support.searches import search, seeds, sized

from gridpact.consensus.quorum import CountedQuorum
from gridpact.consensus.raft import Profile, Rules
from gridpact.consensus.raft.timeouts import RandomTimeout
from gridpact.consensus.state_machine import Propose
from gridpact.lab.simulator import KINDS, PROTOCOLS, Plan, Request, Trial, plan_of
from gridpact.lab.simulator.campaign import shrink
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.mutants import BROKEN, ProtocolMutant
from gridpact.lab.simulator.network import NetworkPlan
from gridpact.lab.simulator.trial import TrialOutcome, run_plan

HARDENED = Profile.HARDENED
SEEDS = sized(4, 40)
REGRESSION_SEEDS = [
    ("raft", 115, "a KeyError on the reply with which a member left"),
    ("weighted-raft", 5, "the same"),
    ("raft", 85, "a heartbeat below the snapshot, with a term of -1, for ever"),
    ("weighted-raft", 34, "the same"),
    ("flexible-raft", 10, "the same"),
    ("weighted-raft", 5017, "a snapshot again for every copy of an older answer"),
    ("weighted-raft", 5937, "an answer to an earlier term read as a log without entries"),
    ("pbft", 1654, "nobody waited any more for a view that had not begun, after a decision"),
    ("score-dpos", 48, "who decided alone counted its decisions twice, and gave others wrong ones"),
]


@cache
def run_seed(protocol: str, seed: int) -> TrialOutcome:
    return run_plan(plan_of(protocol, HARDENED, seed))


@search
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_safety_and_liveness_hold(protocol: str) -> None:
    is_like_pbft = protocol.endswith("dpos") or protocol == "improved-pbft"
    count = sized(4, 10) if is_like_pbft else SEEDS
    if protocol == "improved-pbft":  # Its first seeds acknowledge too few requests.
        count = 10
    outcomes = [run_seed(protocol, seed) for seed in range(count)]
    assert [(result.seed, result.rule, result.words) for result in outcomes if result.rule] == []
    # SDBFT waits for each block, and DPoS for the next proposer.
    minimum = 30 if protocol == "sdbft" else 60 if is_like_pbft else 100
    assert sum(outcome.acknowledged for outcome in outcomes) > minimum * count
    if protocol != "dpos":  # DPoS delegates take turns without elections.
        assert sum(outcome.elections for outcome in outcomes) > count


@pytest.mark.parametrize(("protocol", "seed", "what"), REGRESSION_SEEDS)
def test_regression_seed_passes(protocol: str, seed: int, what: str) -> None:
    outcome = run_seed(protocol, seed)
    assert outcome.rule == "", f"{what}: {outcome.words}"


EXPOSING_SEEDS = {
    "old-term entries counted": 15,
    "votes for whoever asks": 11,
    "own entries counted too early": 4,
    "weights count when applied": 5,
    "weights change in one step": 5,
    "half is enough": 8,
}
"""Seeds that are known to expose a mutant. Trying them first only saves time."""


def failing_outcomes(mutant: ProtocolMutant, first_seed: int = 0) -> Iterator[TrialOutcome]:
    for seed in (*range(first_seed, mutant.seeds), *range(first_seed)):
        outcome = run_plan(mutant.plan(seed), replica=mutant.replica)
        if outcome.rule:
            yield outcome


@pytest.mark.parametrize("name", BROKEN)
def test_mutant_is_detected(name: str) -> None:
    first = next(failing_outcomes(BROKEN[name], EXPOSING_SEEDS.get(name, 0)), None)
    assert first, f"not within {BROKEN[name].seeds} seeds"
    assert first.rule in BROKEN[name].rule, first.words


def test_reads_without_leadership_check_are_stale() -> None:
    mutant = BROKEN["reads without asking"]
    outcomes = list(failing_outcomes(mutant))
    assert len(outcomes) > 1
    for outcome in outcomes:
        assert re.fullmatch(r"(write|read) at .* ended before the read at .*", outcome.words)
        assert run_plan(mutant.plan(outcome.seed)).rule == "", "who asks is cut off just the same"


def test_paper_weights_show_their_flaw() -> None:
    rules = (run_plan(plan_of("weighted-raft", Profile.PAPER, seed)).rule for seed in range(8, 12))
    assert "quorums meet" in rules


@search
def test_the_same_seed_gives_the_same_run() -> None:
    seed = sized(1, 5)  # The search for violations has already run this seed once.
    for protocol in PROTOCOLS:
        assert run_seed(protocol, seed) == run_plan(plan_of(protocol, HARDENED, seed))


def test_a_shrunk_schedule_still_fails() -> None:
    request = Request("weighted-raft", Profile.PAPER)
    rule = request.run(8).rule
    assert rule == "quorums meet"
    shorter = shrink(request, 8, rule)
    assert shorter.keep is not None
    assert len(shorter.keep) < len(request.plan(8).actions)
    assert shorter.run(8).rule == rule
    assert shorter.replay(8).startswith(
        "gridpact lab consensus weighted-raft --profile paper --seeds 8:9 --keep "
    )


def test_every_kind_of_fault_occurs() -> None:
    seen = {
        action.kind
        for protocol in PROTOCOLS
        for seed in range(60)
        for action in Request(protocol, HARDENED).plan(seed).actions
    }
    assert seen == set(KINDS)


# Plain Raft as a special case


def quiet(protocol: str, members: int, rules: Rules, actions: tuple[Action, ...] = ()) -> Plan:
    """Return a plan with 1 ms links and no clients."""
    plan = plan_of(protocol, HARDENED, 1, kinds=())
    tables = [[[1000]] * members] * members
    return replace(
        plan,
        weights={f"n{place}": 1 for place in range(members)},
        spare=0,
        rules=rules,
        network=NetworkPlan("constant", tables, ordered=True, lost=0.0, duplicated=0.0),
        ppm=(0,) * members,
        clients=0,
        compact_every=0,
        actions=actions,
    )


def trace(protocol: str, seed: int) -> list[tuple[int, str, str, bytes]]:
    """Return all messages of a run with faults, equal weights and equal timers."""
    rules = plan_of("raft", HARDENED, seed).rules
    shape = plan_of(protocol, HARDENED, seed, kinds=()).rules
    assert type(shape.change) is type(rules.change)
    plan = replace(plan_of("raft", HARDENED, seed), rules=replace(shape, timeouts=rules.timeouts,
                   heartbeat_ms=rules.heartbeat_ms))  # fmt: skip
    trial = Trial(plan)
    sent: list[tuple[int, str, str, bytes]] = []
    trial.world.sent = lambda *message: sent.append(message)
    assert trial.run().rule == ""
    return sent


@seeds(1, 4)
def test_equal_weights_and_timers_are_plain_raft_message_for_message(seed: int) -> None:
    plain = trace("raft", seed)
    assert len(plain) > 100
    assert trace("weighted-raft", seed) == plain


@pytest.mark.parametrize("members", [2, 3, 5, 7])
def test_an_entry_costs_two_messages_a_follower(members: int) -> None:
    """Heartbeats are excluded, because they are sent regardless of entries."""
    rules = replace(plan_of("raft", HARDENED, 1).rules, timeouts=RandomTimeout(5000, 9000),
                    heartbeat_ms=4000)  # fmt: skip
    trial = Trial(quiet("raft", members, rules))
    world = trial.world
    for host in world.hosts:
        world.start(host)
    while world.leader() is None:
        world.run(world.now_us + 1000)
    world.run(world.now_us + 500_000)
    before, leader = world.messages, world.leader()
    assert leader
    for number in range(1, 4):
        world.step(leader, Propose(number, b"entry %d" % number))
        world.run(world.now_us + 500_000)
    assert len(trial.checker.heights) == 3
    assert world.messages - before == 3 * 2 * (members - 1)


def test_flexible_quorum_of_a_majority_is_plain_raft() -> None:
    rules = plan_of("raft", HARDENED, 2).rules
    plan = plan_of("raft", HARDENED, 2, kinds=())
    counted = replace(rules, quorum=CountedQuorum(len(plan.weights) // 2 + 1))
    sent: list[list[bytes]] = []
    for variant in (rules, counted):
        trial = Trial(replace(plan, rules=variant))
        messages: list[bytes] = []
        trial.world.sent = lambda *message, to=messages: to.append(message[3])
        assert trial.run().rule == ""
        sent.append(messages)
    assert sent[0] == sent[1]
