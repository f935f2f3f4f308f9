"""Which faults a group bears, played: it must go on, and no two members may ever disagree."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, replace
from typing import Any, cast

from gridpact.consensus.frames import Framing
from gridpact.consensus.raft import RaftMessage, RaftReplica
from gridpact.consensus.state_machine import Decide, Overdue, Replica
from gridpact.lab.simulator.byzantine import Liar, equivocate, other_payloads, two_faced
from gridpact.lab.simulator.commit_invariants import DecisionWatch
from gridpact.lab.simulator.faults import Action, arrange, heal, links_between
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.schedule import Plan
from gridpact.lab.simulator.subjects import MakeReplica
from gridpact.lab.simulator.trial import Trial
from gridpact.lab.studies.protocols.steady_state import plan_for

MEMBERS = 7
SEEDS = 2
"""Runs of each fault; the worst one counts."""
CALM_UNITS, FAULTY_UNITS, HEALED_UNITS = 4, 24, 8
"""Lengths of the three parts of a run, in times after which a leader is missed. The
last one is repeated until something is decided."""
HEALED_TIMES = 5
LATE_TIMES = 24
"""A late message takes so many times as long: more than `sdbft` assumes, and than others wait."""

GOES_ON, WAITS, STOPS, FORKS = "goes on", "waits", "stops", "forks"
OUTCOMES = (GOES_ON, WAITS, STOPS, FORKS)
"""From best to worst: decides during the fault, after it, no more, or two things at one height."""


@dataclass(frozen=True, slots=True)
class Borne:
    """What a protocol with `MEMBERS` members bears."""

    protocol: str
    crashes: int
    """Most members that may be down, the leader among them, while the others go on."""
    liars: int
    """Most members, fewer than half, that may tell each half of the others something else without
    two decisions at one height; afterwards the group must go on."""
    late: str
    """One of `OUTCOMES`: the same, with so many liars, while these halves hear each other late."""
    partition: str
    """One of `OUTCOMES`: three members, the leader among them, do not hear the other four."""


class HonestWatch(DecisionWatch):
    """Compares the decisions of honest members only: what liars execute binds nobody.

    Args:
        liars: their names.
    """

    def __init__(self, liars: Collection[str]) -> None:
        super().__init__()
        self._liars = liars

    def on_decide(self, host: Host, effect: Decide) -> None:
        """See `DecisionWatch.on_decide`."""
        if host.name not in self._liars:
            super().on_decide(host, effect)


def play_faults(protocol: str) -> Borne:
    """Play each kind of fault."""
    liars = _most(
        lambda count, seed: _lied_to(protocol, count, seed) in {GOES_ON, WAITS}, MEMBERS // 2
    )
    return Borne(
        protocol,
        _most(lambda count, seed: _crashed(protocol, count, seed) == GOES_ON),
        liars,
        _worst(lambda seed: _lied_to(protocol, liars, seed, LATE_TIMES)),
        _worst(lambda seed: _parted(protocol, seed)),
    )


def _most(bears: Callable[[int, int], bool], most: int = MEMBERS - 1) -> int:
    """Return the largest number of faulty members that, as all smaller ones, a group bears."""
    for count in range(1, most + 1):
        if not all(bears(count, seed) for seed in range(SEEDS)):
            return count - 1
    return most


def _worst(play: Callable[[int], str]) -> str:
    return max((play(seed) for seed in range(SEEDS)), key=OUTCOMES.index)


def _crashed(protocol: str, count: int, seed: int) -> str:
    def crash(trial: Trial, _: int) -> None:
        for host in _leader_first(trial)[:count]:
            trial.world.crash(host)

    return _outcome(plan_for(protocol, MEMBERS, seed), crash)


def _parted(protocol: str, seed: int) -> str:
    def part(trial: Trial, until_us: int) -> None:
        mask = sum(1 << host.index for host in _leader_first(trial)[: MEMBERS // 2])
        now_us = trial.world.now_us
        arrange(trial.world, [Action(now_us, until_us, "partition", (mask,))])

    return _outcome(plan_for(protocol, MEMBERS, seed), part)


def _lied_to(protocol: str, count: int, seed: int, times: int = 1) -> str:
    """Let members run twice with one key; each copy speaks with one half of the others.

    A leader of a Raft needs no copy: it sends one half other payloads. Messages between the halves
    take `times` as long as usual.
    """
    plan = plan_for(protocol, MEMBERS, seed)
    if count and plan.rules is not None:
        return _outcome(plan, _let_first_lead, 1, _lying_leader)
    middle = (count + MEMBERS + 1) // 2

    def slow(trial: Trial, until_us: int) -> None:
        one, other = (1 << middle) - (1 << count), (1 << MEMBERS) - (1 << middle)
        world = trial.world
        links = links_between(world, one, other) + links_between(world, other, one)
        usual = [link.table for link in links]

        def mend(_: object) -> None:
            for link, table in zip(links, usual, strict=True):
                link.table = table

        for link in links:
            link.table = [times * delay_us for delay_us in link.table]
        world.at(until_us, mend)

    return _outcome(two_faced(plan, count, MEMBERS) if count else plan, slow, count)


def _let_first_lead(trial: Trial, until_us: int) -> None:
    arrange(trial.world, [Action(trial.world.now_us, until_us, "transfer", (0,))])


def _lying_leader(name: str, *others: Any) -> Replica:
    """Return a replica of a Raft; the first member lies to half of the others."""
    replica = RaftReplica(name, *others)
    if name != "n0":
        return replica
    framing: Framing[RaftMessage] = others[3]
    deceived = [f"n{place}" for place in range(1, MEMBERS // 2 + 1)]
    return cast(Replica, Liar(replica, equivocate(framing, RaftMessage, deceived, other_payloads)))


def _leader_first(trial: Trial) -> list[Host]:
    """Return all hosts: the leader, then those with most votes."""
    leader, weights = trial.world.leader(), trial.plan.weights
    return sorted(trial.world.hosts, key=lambda host: (host is not leader, -weights[host.name]))


def _outcome(
    plan: Plan,
    begin: Callable[[Trial, int], None],
    liars: int = 0,
    replica: MakeReplica | None = None,
) -> str:
    """Play a calm part, a faulty one and a healed one.

    Args:
        begin: makes the fault begin, given when it is over, in microseconds.
        liars: how many of the first members lie.
    """
    trial = Trial(replace(plan, think_us=plan.unit_us // 4), replica=replica)
    world, watch = trial.world, HonestWatch(plan.names[:liars])
    world.watch, heights = watch, watch.heights
    healed_us = (CALM_UNITS + FAULTY_UNITS) * plan.unit_us
    known = 0

    def tell(_: object) -> None:
        """Say to all that requests are overdue when none was decided since the last time."""
        nonlocal known
        if len(heights) == known:
            for host in list(world.up()):
                world.step(host, Overdue())
        known = len(heights)
        world.at(world.now_us + plan.unit_us, tell)

    try:
        trial.start()
        if trial.subject.must_be_told:
            tell(None)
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
