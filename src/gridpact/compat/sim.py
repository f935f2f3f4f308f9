"""`gridpact.sim` of version 0.1: the consensus simulator, limited to the Raft protocols."""

from __future__ import annotations

from dataclasses import dataclass, field, fields, replace
from typing import TYPE_CHECKING, Any

from gridpact.consensus.raft import ChangeAtApply, JointChange, Profile, RaftReplica, Rules, Timing
from gridpact.lab.simulator import campaign, raft_mutants, schedule
from gridpact.lab.simulator import mutants as twins
from gridpact.lab.simulator.campaign import Finding, Report, shrink, simulate
from gridpact.lab.simulator.faults import KINDS, Action
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.network import slowest_us
from gridpact.lab.simulator.trial import Trial, run_plan
from gridpact.lab.simulator.trial import TrialOutcome as Outcome

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.consensus.quorum import QuorumRule
    from gridpact.lab.simulator.subjects import MakeReplica

__all__ = [
    "BROKEN",
    "KINDS",
    "PROTOCOLS",
    "Finding",
    "Outcome",
    "Plan",
    "Report",
    "Request",
    "Trial",
    "Violation",
    "plan_of",
    "run_plan",
    "shrink",
    "simulate",
]

PROTOCOLS = ("raft", "weighted-raft", "flexible-raft")


@dataclass(frozen=True)
class _LeadingFields:
    """Base class that makes `timing` the seventh argument of `Plan`.

    A dataclass takes the order of its fields from its last base class first.
    """

    protocol: str
    profile: Profile
    seed: int
    weights: dict[str, int]
    spare: int
    rules: Rules | None
    timing: Timing


@dataclass(frozen=True)
class Plan(schedule.Plan, _LeadingFields):
    """A simulation plan with the constructor of version 0.1, which had `timing` and `twin`."""

    unit_ms: int = field(default=0, kw_only=True)
    twins: int = field(default=0, kw_only=True)
    chain: bytes = field(default=schedule.CHAIN, kw_only=True)
    twin: bool = False

    def __post_init__(self) -> None:
        # In version 0.1 the time unit followed the rules, also through `dataclasses.replace`.
        if self.rules is not None:
            object.__setattr__(self, "unit_ms", self.rules.timeouts.least_ms)
        object.__setattr__(self, "twins", self.twins or int(self.twin))


def plan_of(protocol: str, profile: Profile, seed: int, kinds: Sequence[str] | None = None) -> Plan:
    """Draw the plan of a seed, with faults of the given `kinds` or of all kinds."""
    plan = schedule.plan_of(protocol, profile, seed, kinds)
    one_way_us = slowest_us(plan.network.tables) + 3 * plan.disk_us
    values = {attribute.name: getattr(plan, attribute.name) for attribute in fields(plan)}
    return Plan(**values, timing=Timing(-(-one_way_us // 1000)))


class Request(campaign.Request):
    """A simulation request whose plans have the attributes of version 0.1."""

    __slots__ = ()

    def plan(self, seed: int) -> Plan:
        """Return the plan of a seed."""
        return plan_of(self.protocol, self.profile, seed, self.kinds)


@dataclass(frozen=True, slots=True)
class BrokenTwin:
    """A Raft mutant that must violate a property in `rule` within its first `seeds` seeds."""

    protocol: str
    rule: frozenset[str]
    seeds: int
    replica: MakeReplica = RaftReplica
    change: JointChange | ChangeAtApply | None = None
    quorum: QuorumRule | None = None
    profile: Profile = Profile.HARDENED
    cuts: tuple[tuple[int, int], ...] = ()
    """Additional intervals in which the leader is partitioned, in election timeouts."""

    def plan(self, seed: int) -> Plan:
        """Return the plan of a seed."""
        plan = plan_of(self.protocol, self.profile, seed)
        partitions = [
            Action(start * plan.unit_us, end * plan.unit_us, "partition", (0,))
            for start, end in self.cuts
        ]
        return replace(plan, actions=(*plan.actions, *partitions))

    def make(self) -> MakeReplica:
        """Return the factory of the mutant's replicas."""

        def make_replica(name: str, stored: Any, rules: Rules, *rest: Any) -> Any:
            change, quorum = self.change or rules.change, self.quorum or rules.quorum
            return self.replica(name, stored, replace(rules, change=change, quorum=quorum), *rest)

        return make_replica


_MUTATED_RULES: dict[str, dict[str, Any]] = {
    "weights count when applied": {"change": ChangeAtApply()},
    "weights change in one step": {"change": raft_mutants.OneStepChange()},
    "half is enough": {"quorum": raft_mutants.HalfQuorum()},
    "few commit and a majority elects": {"quorum": raft_mutants.CarelessFlexibleQuorum(1)},
}

BROKEN = {
    name: BrokenTwin(
        mutant.protocol,
        frozenset(mutant.rule),
        mutant.seeds,
        cuts=mutant.cuts,
        **_MUTATED_RULES.get(name, {"replica": mutant.replica}),
    )
    for name, mutant in twins.BROKEN.items()
    if mutant.protocol in PROTOCOLS
}
