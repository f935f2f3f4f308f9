"""Fault tolerance by simulation: a group must stay live, and its members must never disagree."""

from collections.abc import Callable, Collection
from dataclasses import dataclass, replace
from typing import Any, cast

from gridpact.consensus.frames import Framing
from gridpact.consensus.raft import RaftMessage, RaftReplica
from gridpact.consensus.state_machine import Decide, Overdue, Replica
from gridpact.lab.simulator.byzantine import ByzantineReplica, equivocate, other_payloads, two_faced
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.faults import Action, arrange, heal, links_between
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.schedule import Plan
from gridpact.lab.simulator.subjects import MakeReplica
from gridpact.lab.simulator.trial import Trial
from gridpact.papers.protocols.steady_state import plan_for

MEMBERS = 7
SEEDS = 2
"""Number of runs per fault; the worst outcome counts."""
CALM_UNITS, FAULTY_UNITS, HEALED_UNITS = 4, 24, 8
"""Lengths of the three phases of a run, in leader timeouts.

The last phase is repeated until something is committed.
"""
HEALED_TIMES = 5
LATE_TIMES = 24
"""Delay factor of late messages; it exceeds the bound of `sdbft` and the others' timeouts."""

GOES_ON, WAITS, STOPS, FORKS = "goes on", "waits", "stops", "forks"
OUTCOMES = (GOES_ON, WAITS, STOPS, FORKS)
"""Outcomes from best to worst: commits during the fault, commits only after it, never commits
again, or commits two values at one height.
"""


@dataclass(frozen=True, slots=True)
class FaultTolerance:
    """Faults that a protocol with `MEMBERS` members tolerates."""

    protocol: str
    crashes: int
    """Maximum number of crashed members, including the leader, with which the rest stay live."""
    liars: int
    """Maximum number of members, fewer than half, that can equivocate between two halves of the
    others without causing a fork or a permanent halt. The name is a released JSON key.
    """
    late: str
    """One of `OUTCOMES`, for `liars` equivocators and late messages between honest members."""
    partition: str
    """One of `OUTCOMES`, for a partition of the leader and two members from the other four."""


class HonestCommitChecker(DecisionChecker):
    """Safety checker that compares only the commits of honest members.

    Args:
        byzantine: names of the Byzantine members, whose commits are ignored.
    """

    def __init__(self, byzantine: Collection[str]) -> None:
        super().__init__()
        self._byzantine = byzantine

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Check a commit unless it comes from a Byzantine member."""
        if host.name not in self._byzantine:
            super().on_decide(host, effect)


def measure_fault_tolerance(protocol: str) -> FaultTolerance:
    """Simulate each kind of fault."""
    equivocators = _max_tolerated(
        lambda count, seed: _run_equivocation(protocol, count, seed) in {GOES_ON, WAITS},
        MEMBERS // 2,
    )
    return FaultTolerance(
        protocol,
        _max_tolerated(lambda count, seed: _run_crash(protocol, count, seed) == GOES_ON),
        equivocators,
        _worst(lambda seed: _run_equivocation(protocol, equivocators, seed, LATE_TIMES)),
        _worst(lambda seed: _run_partition(protocol, seed)),
    )


def _max_tolerated(tolerates: Callable[[int, int], bool], limit: int = MEMBERS - 1) -> int:
    """Return the largest fault count such that it and all smaller counts are tolerated."""
    for count in range(1, limit + 1):
        if not all(tolerates(count, seed) for seed in range(SEEDS)):
            return count - 1
    return limit


def _worst(simulate: Callable[[int], str]) -> str:
    return max((simulate(seed) for seed in range(SEEDS)), key=OUTCOMES.index)


def _run_crash(protocol: str, count: int, seed: int) -> str:
    def crash(trial: Trial, _: int) -> None:
        for host in _leader_first(trial)[:count]:
            trial.world.crash(host)

    return _outcome(plan_for(protocol, MEMBERS, seed), crash)


def _run_partition(protocol: str, seed: int) -> str:
    def part(trial: Trial, until_us: int) -> None:
        mask = sum(1 << host.index for host in _leader_first(trial)[: MEMBERS // 2])
        now_us = trial.world.now_us
        arrange(trial.world, [Action(now_us, until_us, "partition", (mask,))])

    return _outcome(plan_for(protocol, MEMBERS, seed), part)


def _run_equivocation(protocol: str, count: int, seed: int, times: int = 1) -> str:
    """Run members as twins with one key, each twin connected to one half of the others.

    A Raft leader needs no twin: it sends different payloads to one half. Messages between the
    halves take `times` as long as usual.
    """
    plan = plan_for(protocol, MEMBERS, seed)
    if count and plan.rules is not None:
        return _outcome(plan, _let_first_lead, 1, _build_equivocating_leader)
    middle = (count + MEMBERS + 1) // 2

    def slow(trial: Trial, until_us: int) -> None:
        first_half, second_half = (1 << middle) - (1 << count), (1 << MEMBERS) - (1 << middle)
        world = trial.world
        links = links_between(world, first_half, second_half) + links_between(
            world, second_half, first_half
        )
        usual = [link.table for link in links]

        def restore(_: object) -> None:
            for link, table in zip(links, usual, strict=True):
                link.table = table

        for link in links:
            link.table = [times * delay_us for delay_us in link.table]
        world.at(until_us, restore)

    return _outcome(two_faced(plan, count, MEMBERS) if count else plan, slow, count)


def _let_first_lead(trial: Trial, until_us: int) -> None:
    arrange(trial.world, [Action(trial.world.now_us, until_us, "transfer", (0,))])


def _build_equivocating_leader(name: str, *others: Any) -> Replica:
    """Return a Raft replica; the first member equivocates to half of the others."""
    replica = RaftReplica(name, *others)
    if name != "n0":
        return replica
    framing: Framing[RaftMessage] = others[3]
    deceived = [f"n{index}" for index in range(1, MEMBERS // 2 + 1)]
    return cast(
        Replica,
        ByzantineReplica(replica, equivocate(framing, RaftMessage, deceived, other_payloads)),
    )


def _leader_first(trial: Trial) -> list[Host]:
    """Return all hosts, with the leader first and the rest by descending weight."""
    leader, weights = trial.world.leader(), trial.plan.weights
    return sorted(trial.world.hosts, key=lambda host: (host is not leader, -weights[host.name]))


def _outcome(
    plan: Plan,
    begin: Callable[[Trial, int], None],
    equivocators: int = 0,
    replica: MakeReplica | None = None,
) -> str:
    """Simulate a fault-free phase, a faulty phase and a recovery phase.

    Args:
        begin: injects the fault, given its end time in microseconds.
        equivocators: number of Byzantine members, counted from the first.
    """
    trial = Trial(replace(plan, think_us=plan.unit_us // 4), replica=replica)
    world, checker = trial.world, HonestCommitChecker(plan.names[:equivocators])
    world.checker, heights = checker, checker.heights
    healed_us = (CALM_UNITS + FAULTY_UNITS) * plan.unit_us
    known = 0

    def signal_overdue(_: object) -> None:
        """Signal overdue requests to all hosts if nothing was committed since the last call."""
        nonlocal known
        if len(heights) == known:
            for host in list(world.up()):
                world.step(host, Overdue())
        known = len(heights)
        world.at(world.now_us + plan.unit_us, signal_overdue)

    try:
        trial.start()
        if trial.subject.must_be_told:
            signal_overdue(None)
        world.run(CALM_UNITS * plan.unit_us)
        begin(trial, healed_us)
        world.run(healed_us - FAULTY_UNITS * plan.unit_us // 4)
        before = len(heights)
        world.run(healed_us)
        during = len(heights)
        heal(world)
        for _ in range(HEALED_TIMES):
            world.run(world.now_us + HEALED_UNITS * plan.unit_us)
            if len(heights) > during:
                break
    except Violation as violation:
        return STOPS if violation.rule.startswith("bounded") else FORKS
    if during > before:
        return GOES_ON
    return WAITS if len(heights) > during else STOPS
