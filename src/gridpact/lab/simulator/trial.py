"""A single simulation run: fault period, healing and final checks."""

from collections.abc import Callable, Collection
from dataclasses import dataclass, replace
from random import Random

from gridpact.consensus.state_machine import Overdue, Propose, Reconfigure, Replica
from gridpact.lab.simulator.clients import ClosedClients
from gridpact.lab.simulator.faults import CHANGE_TOKENS, Action, arrange, heal
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.schedule import Plan, traits_of
from gridpact.lab.simulator.subjects import MakeReplica, Subject, subject_of
from gridpact.lab.simulator.world import World

PROBE_TOKENS = 1 << 60
PROBES_A_UNIT = 4
"""Number of recovery checks per minimum election timeout after healing."""
LIVENESS = "liveness"


@dataclass(frozen=True, slots=True)
class TrialOutcome:
    """The result of a run."""

    seed: int
    rule: str
    """The violated property; empty if there is none."""
    words: str
    messages: int
    steps: int
    """Number of events that replicas processed."""
    elections: int
    decided: int
    """Number of committed payloads."""
    acknowledged: int
    """Number of client requests that were answered."""
    healed_units: float
    """Time from healing to recovery, in minimum election timeouts."""
    state_hash: str
    """Hash of all committed payloads."""
    joins: int = 0
    """Number of validators that became voters; counted only by `SeatsTrial`, like `removals`."""
    removals: int = 0
    rotations: int = 0
    """Number of signing keys that were replaced."""
    reweightings: int = 0
    """Number of times that the same voters got other weights."""


class Trial:
    """A simulated world built from a plan.

    Args:
        actions: replaces the plan's actions, to try a subset of them.
        replica: replica factory, which can supply mutants or Byzantine replicas.
    """

    make_subject: Callable[..., Subject] = staticmethod(subject_of)

    def __init__(
        self,
        plan: Plan,
        actions: Collection[Action] | None = None,
        replica: MakeReplica | None = None,
    ) -> None:
        self.plan = plan
        random = Random(f"{plan.protocol}/{plan.profile.value}/{plan.seed}/world")
        self.keys = Keyring(random.randbytes(32))
        for name in plan.names:
            self.keys.signer(name)
        self.world = World(
            plan.names, self._make, plan.network, random, disk_us=plan.disk_us, ppm=plan.ppm
        )
        self.subject = self.make_subject(plan, self.keys, self.world.by_name, replica)
        self.checker = self.subject.checker
        self.world.checker = self.checker
        self.world.compact_every = plan.compact_every
        self.clients = ClosedClients(
            self.world,
            self.checker,
            count=plan.clients,
            think_us=plan.think_us,
            patience_us=3 * plan.unit_us // 2,
            reads=plan.reads,
            payload_bytes=plan.payload_bytes,
        )
        self.world.clients = self.clients
        for host in self.world.hosts:
            for link in host.links:
                link.lost, link.duplicated = plan.network.lost, plan.network.duplicated
        arrange(self.world, plan.actions if actions is None else actions)
        self._healed_us = 0

    def _make(self, host: Host, random: Random) -> Replica:
        return self.subject.replica(host, random)

    def run(self) -> TrialOutcome:
        """Run to the end, or until the first violation."""
        rule = words = ""
        try:
            self._run()
        except Violation as violation:
            rule, words = violation.rule, violation.words
        except Exception as error:  # noqa: BLE001 - whatever a replica raises is a finding
            rule, words = "never raises", f"{type(error).__name__}: {error}"
        world, checker = self.world, self.checker
        return TrialOutcome(
            self.plan.seed,
            rule,
            words,
            world.messages,
            world.steps,
            checker.elections,
            len(checker.heights),
            self.clients.acknowledged,
            self._healed_us / self.plan.unit_us,
            checker.state_hash(),
        )

    def start(self) -> None:
        """Start all hosts; no time passes."""
        for host in self.world.hosts:
            self.world.start(host)
        if self.subject.must_be_told:
            self._report_overdue(None)

    def _run(self) -> None:
        world = self.world
        self.start()
        world.run(self.plan.active_us)
        self.clients.stopped = True
        heal(world)
        self._wait_for_recovery()
        self.clients.check()

    def _report_overdue(self, _: object) -> None:
        """Periodically report overdue requests to hosts that have any, or to all after healing.

        The requested membership is also sent to the leader again, in case it was busy before.
        """
        world = self.world
        leader = world.leader()
        if leader and world.wanted and leader.paused_until_us <= world.now_us:
            world.step(leader, Reconfigure(CHANGE_TOKENS, world.wanted))
        for host in list(world.up()):
            if host.pending or self.clients.stopped:
                world.step(host, Overdue())
        min_us = self.plan.unit_us // PROBES_A_UNIT
        world.at(world.now_us + min_us + world.random.randrange(min_us), self._report_overdue)

    def _count_live_units(self) -> int:
        """Return the time allowed for recovery, in minimum election timeouts."""
        return traits_of(self.plan.protocol, self.plan.profile).live_units

    def _wait_for_recovery(self) -> None:
        """Wait for a leader, a new decision, and all members to have every decision."""
        world, checker = self.world, self.checker
        healed_us = world.now_us
        step_us = self.plan.unit_us // PROBES_A_UNIT
        live_units = self._count_live_units()
        for number in range(1, live_units * PROBES_A_UNIT + 1):
            world.run(healed_us + number * step_us)
            leader = world.leader()
            probed = b"probe 1" in checker.places or any(
                b"probe %d" % earlier in checker.places for earlier in range(2, number)
            )
            if leader and probed and self._all_caught_up(leader):
                self._healed_us = world.now_us - healed_us
                return
            if leader and not probed:
                payload = b"probe %d" % number
                world.step(leader, Propose(PROBE_TOKENS + number, payload))
        leader = world.leader()
        counts = {host.name: host.count for host in world.hosts}
        raise Violation(
            LIVENESS,
            f"no recovery within {live_units} minimum election timeouts after healing: leader "
            f"{leader.name if leader else 'none'}, {len(checker.heights)} commits, executed by "
            f"each host: {counts}",
        )

    def _all_caught_up(self, leader: Host) -> bool:
        world = self.world
        members = self.subject.members(leader.replica)
        total = len(self.checker.heights)
        return all(host.count == total for name in members for host in world.by_name[name])


def run_plan(
    plan: Plan,
    keep: Collection[int] | None = None,
    stop_ms: int | None = None,
    replica: MakeReplica | None = None,
    kind: type[Trial] = Trial,
) -> TrialOutcome:
    """Run a plan.

    Args:
        keep: indices of the actions to keep; None means all.
        stop_ms: end of the fault period in simulated milliseconds; None uses the plan's.
        kind: trial class, for a single group or for a parent chain with child chains.
    """
    actions = [
        action for number, action in enumerate(plan.actions) if keep is None or number in keep
    ]
    if stop_ms is not None:
        plan = replace(plan, active_us=min(plan.active_us, stop_ms * 1000))
    fitting = [action for action in actions if action.at_us < plan.active_us]
    cut = [replace(kept, until_us=min(kept.until_us, plan.active_us)) for kept in fitting]
    return kind(plan, cut, replica).run()
