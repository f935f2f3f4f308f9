"""A run in which one validator is rolled back, one is Byzantine, and finally all are killed."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from functools import partial
from random import Random
from typing import Any, cast

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.engines import protocol_of
from gridpact.consensus.state_machine import (
    Event,
    Finality,
    Propose,
    Received,
    Replica,
)
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.rollbacks.byzantine_guard import ByzantineGuard
from gridpact.lab.simulator.rollbacks.invariants import NO_FALSE_ALARM, SigningChecker, Vote
from gridpact.lab.simulator.rollbacks.validator import (
    GUARD_PREFIX,
    FixedValidators,
    GuardedReplica,
    GuardFiles,
)
from gridpact.lab.simulator.schedule import Plan, traits_of
from gridpact.lab.simulator.subjects import MakeReplica, Subject, subject_of
from gridpact.lab.simulator.trial import LIVENESS, PROBE_TOKENS, PROBES_A_UNIT, Trial, TrialOutcome
from gridpact.node.guard.gate import Gate
from gridpact.node.guard.messages import Answer, decode_message
from gridpact.node.guard.readers import FrameReader, make_reader
from gridpact.node.guard.state_machine import Guard
from gridpact.node.guard.witness import Witness
from gridpact.node.signer.recovery import Rollback
from gridpact.node.signer.statements import Floor

GUARDED = ("pbft", "sdbft", "score-dpos", "raft")
"""Protocols that run with rollbacks."""
ACTIVE_UNITS = 8
"""Length of the fault period, in minimum election timeouts."""
LAG_UNITS = 6
"""Longest time for which an allowed validator receives no frames, in the same unit."""
_MEMBERSHIP_FAULTS = ("weights", "members")


@dataclass(frozen=True, slots=True)
class GuardParts:
    """The classes of a guard, of which a mutant replaces one."""

    guard: type[Guard] = Guard
    gate: type[Gate] = Gate
    witness: type[Witness] = Witness


@dataclass(frozen=True, slots=True)
class RollbackOutcome(TrialOutcome):
    """The result of a run with a rollback."""

    rollbacks: int = 0
    """Number of times that the rolled-back validator fell silent."""


def with_rollbacks(plan: Plan) -> Plan:
    """Return a shorter plan for four validators of equal weight."""
    names = [f"n{index}" for index in range(4)]
    like = [index % len(plan.names) for index in range(4)]
    tables = [[plan.network.tables[sender][index] for index in like] for sender in like]
    active_us = ACTIVE_UNITS * plan.unit_us
    actions = [
        replace(action, until_us=min(action.until_us, active_us))
        for action in plan.actions
        if action.at_us < active_us and action.kind not in _MEMBERSHIP_FAULTS and _fits(action)
    ]
    return replace(
        plan,
        weights=dict.fromkeys(names, 1),
        spare=0,
        network=replace(plan.network, tables=tables),
        ppm=tuple(plan.ppm[index] for index in like),
        actions=tuple(actions),
        active_us=active_us,
        clients=2,
        think_us=max(plan.think_us, plan.unit_us // 5),
    )


def _fits(action: Action) -> bool:
    """Return whether an action names only the first four hosts."""
    with_host = ("crash", "flap", "slow-disk", "pause", "clock", "transfer", "compact")
    count = 2 if action.kind in ("one-way", "clog") else int(action.kind in with_host)
    return all(index < 4 for index in action.arguments[:count])


def _make_subject(
    plan: Plan, keys: Keyring, by_name: Mapping[str, Sequence[Host]], make: MakeReplica | None
) -> Subject:
    subject = subject_of(plan, keys, by_name, make)
    if plan.rules is not None:
        subject.checker = (
            DecisionChecker()
        )  # Raft's own checker assumes that no disk loses a record
    return subject


class RollbackTrial(Trial):
    """Restores one validator's disk from a snapshot; its operator then allows it to sign again.

    Args:
        parts: the classes of the honest validators' guards.
    """

    make_subject = staticmethod(_make_subject)

    def __init__(
        self,
        plan: Plan,
        actions: Collection[Action] | None = None,
        replica: MakeReplica | None = None,
        parts: GuardParts | None = None,
    ) -> None:
        super().__init__(plan, actions, replica)
        world, self._parts = self.world, parts or GuardParts()
        self._protocol = protocol_of(plan.protocol)
        self._reader = cast(FrameReader, make_reader(plan.chain, self._protocol.promises))
        self._random = random = Random(f"rollbacks/{plan.seed}")
        self._victim, self._byzantine_host, self._absent = random.choices(world.hosts, k=3)
        # Raft tolerates only crashes, and the leader alone witnesses an acknowledgement.
        self._is_raft = self._protocol.finality is Finality.CRASH
        self._files = dict.fromkeys(plan.names, GuardFiles())
        self._instances: dict[str, bytes] = {}
        self._is_rolled_back, self._lags_until_us = False, 0
        self.rollbacks = 0
        """Number of times that the operator has allowed the silent validator."""
        is_quorum = self._make_validators(self._victim).is_quorum
        self._signing = SigningChecker(self._protocol.promises.grammar, is_quorum)
        self._step, world.step = world.step, self._observe  # type: ignore[method-assign]
        world.sent = self._check_sent
        snapshot_us, rollback_us = sorted(random.sample(range(plan.active_us), 2))
        world.at(snapshot_us, self._take_snapshot, rollback_us)
        world.at(0, self._operate)

    def run(self) -> RollbackOutcome:
        """Run the simulation, and count the rollbacks that were detected."""
        return RollbackOutcome(**asdict(super().run()), rollbacks=self.rollbacks)

    # Validators

    def _make_validators(self, host: Host) -> FixedValidators:
        return FixedValidators(host.name, self.plan.protocol, self.plan.weights, self.keys)

    def _read_log(self, host: Host) -> Any:
        promises = self._protocol.promises
        return promises.passed(promises.none, host.disk.records)

    def _make(self, host: Host, random: Random) -> Replica:
        name, files, parts = host.name, self._files[host.name], self._parts
        first = configuration_of(0, self.plan.weights)
        recovered = self._protocol.recover(first, host.disk.records)[1]
        validators = self._make_validators(host)
        self._instances[name] = random.randbytes(16)
        is_byzantine = (
            host is self._byzantine_host and host is not self._victim and not self._is_raft
        )
        guard = (ByzantineGuard if is_byzantine else parts.guard)(
            name,
            self._instances[name],
            self._reader,
            validators,
            parts.witness(self._reader, validators.find_key, files.statements),
            self._reader.list_record(self._read_log(host), recovered),
            must_ask=True,
            rollback=Rollback(files.shown, files.floor),
        )
        tick_ms = max(1, self.plan.unit_ms // 2)
        signer, read_log = self.keys.signer(name), partial(self._read_log, host)
        gate = parts.gate(guard, self._reader, signer, read_log, tick_ms)
        self.subject.signers[name] = gate
        if host is self._victim:
            self._signing.on_start(name)
        self._signing.on_peer_start(name)
        save = partial(self._files.__setitem__, name)
        return cast(
            Replica, GuardedReplica(self.subject.replica(host, random), gate, save, tick_ms)
        )

    # The rollback and the operator

    def _take_snapshot(self, rollback_us: int) -> None:
        victim = self._victim
        snapshot = (list(victim.disk.records), self._files[victim.name])
        self.world.at(rollback_us, self._roll_back, snapshot)

    def _roll_back(self, snapshot: tuple[list[bytes], GuardFiles]) -> None:
        world, victim = self.world, self._victim
        if self.clients.stopped:
            return
        world.crash(victim)
        victim.disk.records, self._files[victim.name] = snapshot
        self._is_rolled_back = True
        log = self._read_log(victim)
        known: Vote = (log.term, 0) if self._is_raft else (log.view, log.height)
        self._signing.on_rollback(known)
        # In every other run a power cut has caused the restore, so the peers restart as well.
        for host in world.hosts if self._random.random() < 0.5 else [victim]:
            if host.alive:
                world.crash(host)
            world.at(world.now_us + self._random.randrange(self.plan.unit_us), world.start, host)

    def _operate(self, _: object) -> None:
        """Stop a silent validator, allow it and start it again."""
        world, victim = self.world, self._victim
        world.at(world.now_us + self.plan.unit_us, self._operate)
        if victim.alive and (shown := victim.replica.guard.shown) is not None:
            world.crash(victim)
            self._files[victim.name] = replace(self._files[victim.name], shown=None, floor=shown)
            self.rollbacks += 1
            self._signing.is_allowed = True
            # A slow catch-up gives its timers and clients the time to tempt it into a vote.
            self._lags_until_us = world.now_us + self._random.randrange(
                LAG_UNITS * self.plan.unit_us
            )
            world.start(victim)

    # Checks

    def _observe(self, host: Host, event: Event) -> None:
        """Deliver an event, and check the guard's resulting state."""
        victim, is_guard_message = self._victim, False
        if isinstance(event, Received):
            is_guard_message = event.data.startswith(GUARD_PREFIX)
            if is_guard_message and host is victim:
                self._note_answer(event)
            elif host is victim and self.world.now_us < self._lags_until_us:
                return
            elif not is_guard_message and event.peer == victim.name:
                self._signing.on_received(host.name, event.data)
        guard, was_writing = host.replica.guard, host.token
        self._step(host, event)
        if host.token and not was_writing:
            self._signing.on_write(host.name)
        suspects = {known.validator for known in guard.witness.evidence}
        suspects.update([host.name] if guard.shown else [])
        if innocent := suspects - {victim.name if self._is_rolled_back else ""}:
            raise Violation(NO_FALSE_ALARM, f"{host.name} accuses or silences {sorted(innocent)}")

    def _note_answer(self, event: Received) -> None:
        message = decode_message(event.data[1:])
        if isinstance(message, Answer) and message.instance == self._instances[self._victim.name]:
            is_honest = event.peer != self._byzantine_host.name or self._is_raft
            self._signing.on_answer(event.peer, is_honest=is_honest)

    def _check_sent(self, _now_us: int, sender: str, _receiver: str, data: bytes) -> None:
        if sender == self._victim.name and not data.startswith(GUARD_PREFIX):
            self._signing.on_sent(data, 0 if self._is_raft else self._victim.replica.state.height)

    def _wait_for_recovery(self) -> None:
        """Recover, then kill all validators, and require a commit from any three of them."""
        super()._wait_for_recovery()
        world = self.world
        for host in world.hosts:
            world.crash(host, self._random.randint(0, 1000))
        # A validator that left a view alone before its rollback abstains until the others follow.
        floor = self._files[self._victim.name].floor
        absent = self._absent if floor is None or self._has_voted_since(floor) else self._victim
        for host in world.hosts:
            if host is not absent:
                world.start(host)
        decided, step_us = len(self.checker.heights), self.plan.unit_us // PROBES_A_UNIT
        live_units = traits_of(self.plan.protocol, self.plan.profile).live_units
        for number in range(live_units * PROBES_A_UNIT):
            world.run(world.now_us + step_us)
            if len(self.checker.heights) > decided:
                return
            if leader := world.leader():
                world.step(leader, Propose(2 * PROBE_TOKENS + number, b"resumed %d" % number))
        raise Violation(LIVENESS, f"after a power cut, no commit without {absent.name}")

    def _has_voted_since(self, floor: Floor) -> bool:
        return bool(
            max(self._reader.list_points(self._read_log(self._victim)).values()) > floor.point
        )
