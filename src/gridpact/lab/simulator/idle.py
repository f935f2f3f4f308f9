"""Idle spells: the clients fall silent, and the hosts suspend timers with the node's `IdleTimers`.

A run ends idle, because a request would wake its host and so hide a deadlock. After healing, every
member must know a leader again before the next request is sent.
"""

from dataclasses import replace
from random import Random
from typing import Any

from gridpact.consensus.engines import ENGINES, protocol_of
from gridpact.consensus.protocol import View
from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import Effect, Event, Received, Replica, SetTimer, TimerFired
from gridpact.lab.simulator.faults import IDLE, Action, Draw
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.schedule import ACTIVE_UNITS, Plan, traits_of
from gridpact.lab.simulator.trial import LIVENESS, PROBES_A_UNIT, Trial
from gridpact.node.replica.idle_timers import IDLE_AFTER_MS, IdleTimers, has_work

IDLE_AFTER_UNITS = 12
"""Time without work after which Raft's timers are suspended, in minimum election timeouts.

A validator's default of 200 would fill a run with heartbeats. Polls keep the real time.
"""
FAULTS_MAX = 8
"""Maximum number of faults that are added with the idle spells."""
CONNECTED = TimerFired("connected")
"""Tells an `IdlingReplica` that a connection has opened; its replica never sees this event."""


def _engine_of(protocol: str) -> str:
    """Return the engine whose host a protocol would use; flexible Raft has none of its own."""
    return protocol.removeprefix("flexible-")


def has_idle_timers(protocol: str, profile: Profile) -> bool:
    """Return whether a validator suspends timers of this protocol."""
    engine = ENGINES.get(_engine_of(protocol))
    return profile is Profile.HARDENED and engine is not None and bool(engine.idle_timers)


def _idle_after_ms(plan: Plan) -> int:
    return IDLE_AFTER_MS if plan.rules is None else IDLE_AFTER_UNITS * plan.unit_ms


def with_idle_spells(plan: Plan) -> Plan:
    """Append two idle spells to a plan, with a few requests between them and further faults."""
    random = Random(f"{plan.protocol}/{plan.seed}/idle")
    after_us = 1000 * _idle_after_ms(plan)
    work_us = plan.active_us + random.randrange(2 * after_us)
    second_us = work_us + random.randrange(2 * plan.think_us)
    end_us = second_us + random.randrange(after_us, 2 * after_us)
    actions = [
        Action(plan.active_us, work_us, IDLE, (work_us,)),
        Action(second_us, end_us, IDLE, (end_us,)),
    ]
    draw = Draw(
        random,
        voters=len(plan.weights),
        hosts=len(plan.names),
        weight_max=traits_of(plan.protocol, plan.profile).weight_max,
        unit_us=plan.unit_us,
    )
    kinds = [action.kind for action in plan.actions]
    count = random.randint(1, FAULTS_MAX) if kinds else 0
    actions += [draw.action(random.choice(kinds), end_us, plan.active_us) for _ in range(count)]
    actions.sort(key=lambda action: action.at_us)
    return replace(plan, actions=(*plan.actions, *actions), active_us=end_us)


class IdlingReplica:
    """A replica behind `IdleTimers`, which it calls at the same points as a validator's host.

    All other attributes are delegated to the replica.
    """

    def __init__(self, replica: Replica, view: View, timers: IdleTimers) -> None:
        self._replica = replica
        self._view = view
        self._timers = timers
        self._leadership = view.leadership()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._replica, name)

    def start(self, now_ms: int) -> list[Effect]:
        """Start the replica, awake."""
        self._timers.resume(now_ms)
        return self._replica.start(now_ms)

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Pass an event to the replica unless it is a suspended timer, and wake up on work."""
        if event is CONNECTED:
            return self._wake(now_ms)
        timers, leader = self._timers, self._leadership.leader
        if isinstance(event, TimerFired) and timers.suspend(event.timer, leader, now_ms):
            return []
        resumed = self._wake(now_ms) if timers.is_wake_up_call(event, leader, self._view) else []
        effects = self._replica.step(event, timers.to_replica_ms(now_ms))
        leadership = self._view.leadership()
        if has_work(effects) or leadership != self._leadership:
            self._leadership = leadership
            resumed += self._wake(now_ms)
        return resumed + effects

    def _wake(self, now_ms: int) -> list[Effect]:
        return [SetTimer(timer, 0) for timer in self._timers.resume(now_ms)]


class IdleTrial(Trial):
    """A run whose hosts suspend their timers while they have no work."""

    timers_kind = IdleTimers

    def _make(self, host: Host, random: Random) -> Replica:
        engine = _engine_of(self.plan.protocol)
        replica = super()._make(host, random)
        timers = self.timers_kind(ENGINES[engine].idle_timers, _idle_after_ms(self.plan))
        self.world.at(self.world.now_us, self._connect, host)
        return IdlingReplica(replica, protocol_of(engine).view(replica), timers)

    def _connect(self, started: Host) -> None:
        """Wake the peers that a started host can reach, as a new connection does."""
        for host in self.world.up():
            if host is not started and not started.links[host.index].cut:
                self.world.step(host, CONNECTED)

    def _count_live_units(self) -> int:
        live_units = super()._count_live_units()
        if self.plan.rules is not None:
            return live_units
        # A timeout that doubles with each view can grow as long as the fault period.
        return max(
            live_units, live_units * self.plan.active_us // (ACTIVE_UNITS * self.plan.unit_us)
        )

    def _wait_for_recovery(self) -> None:
        healed_us = self.world.now_us
        if not self.subject.must_be_told:  # The others change their leader only for a request.
            self._wait_for_leader()
        super()._wait_for_recovery()
        self._healed_us = self.world.now_us - healed_us

    def _wait_for_leader(self) -> None:
        """Wait, without any request, until there is a leader and each member knows one."""
        world = self.world
        live_units = self._count_live_units()
        for _ in range(live_units * PROBES_A_UNIT):
            world.run(world.now_us + self.plan.unit_us // PROBES_A_UNIT)
            leader = world.leader()
            members = self.subject.members(leader.replica) if leader else ()
            if leader and all(world.by_name[name][0].replica.leader for name in members):
                return
        known = {host.name: host.replica.leader or "none" for host in world.hosts}
        raise Violation(
            LIVENESS,
            f"no leader returned to the idle network within {live_units} minimum election "
            f"timeouts after healing; leader known to each host: {known}",
        )


class DeafToFormerLeader(IdleTimers):
    """Mutant: takes every frame of its leader for a heartbeat, even a vote request."""

    def is_wake_up_call(self, event: Event, leader: str, view: View) -> bool:
        """Sleep through all frames of the leader."""
        is_from_leader = isinstance(event, Received) and event.peer == leader
        return not is_from_leader and super().is_wake_up_call(event, leader, view)


class DeafTrial(IdleTrial):
    """A run with `DeafToFormerLeader`, in which an idle Raft network can lose its leader."""

    timers_kind = DeafToFormerLeader
