"""A run in which validators join, leave and rotate keys under faults, and its invariants."""

from collections.abc import Collection, Mapping, Sequence
from functools import cache
from random import Random
from typing import Any, cast

from gridpact.consensus.engines import ENGINES
from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft import recover
from gridpact.consensus.pbft.improved.points import group_size
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.records import Base
from gridpact.consensus.state_machine import Decide, Keys, Received, Replica
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.schedule import Plan
from gridpact.lab.simulator.seats.forgery import FORGED, forge, select_traitors
from gridpact.lab.simulator.seats.ledger import MEMBERSHIP, ScriptedSubject, ScriptedTrial
from gridpact.lab.simulator.seats.script import Seats
from gridpact.lab.simulator.seats.theft import abuse_retired_keys
from gridpact.lab.simulator.seats.validator import KnownKeys, OwnKeys, Validator
from gridpact.lab.simulator.subjects import MakeReplica, PbftSubject

CHECKPOINTS = "checkpoints are proved"


class SeatsSubject(ScriptedSubject, PbftSubject):
    """The PBFT family with changing seats; proofs are verified from the founders' keys."""

    def __init__(
        self,
        plan: Plan,
        keys: Keyring,
        by_name: Mapping[str, Sequence[Host]],
        make: MakeReplica | None,
    ) -> None:
        super().__init__(plan, keys, by_name, make)
        random = self._random
        self._verifier = KnownKeys(keys, self.script[0].active)
        # Without disconnection, only the protocol protects against removed validators.
        self._disconnects = random.random() < 0.5
        self._equivocators_keep_keys = random.random() < 0.5
        self.twins = {name for name, hosts in by_name.items() if len(hosts) > 1}
        self._equivocators = [hosts[1] for hosts in by_name.values() if len(hosts) > 1]

    def list_true_keys(self, seats: Seats) -> tuple[Keys, Keys]:
        """Return the newcomers' keys and the rotated ones, as a `Reconfigure` lists them."""
        founders = self.script[0].active
        newcomers = tuple((n, self._keys.public_key(n)) for n in seats.active if n not in founders)
        if ENGINES[self._protocol.name].weighted:
            return newcomers, seats.rotated
        return (), tuple(sorted(dict(newcomers + seats.rotated).items()))

    def replica(self, host: Host, random: Random) -> Replica:
        """Recover a validator, which knows only the current seats and its own last members."""
        known = KnownKeys(self._keys, self.script[0].active)
        signer = OwnKeys(self._keys, host.name)
        framing: Framing[Any] = Framing(
            self._plan.chain, host.name, self._protocol.promises.grammar, signer, known
        )
        stored = recover(self._first, host.disk.records)

        def own_key(seats: Seats) -> tuple[Keys, Keys]:
            """Return a Byzantine twin's claim that newcomers and rotations have its key."""
            key, (newcomers, rotated) = self._keys.public_key(host.name), self.list_true_keys(seats)
            return tuple((n, key) for n, _ in newcomers), tuple((n, key) for n, _ in rotated)

        validator = Validator(
            self._make(host.name, stored, (), self._plan.unit_ms, framing),
            self.script,
            known,
            self.checker.payloads,
            own_key if host in self._equivocators else self.list_true_keys,
            list_rotated=cache(lambda seats: self.list_true_keys(seats)[1]),
            disconnects=self._disconnects,
            keeps_keys=self._equivocators_keep_keys and host in self._equivocators,
        )
        # Like `seats.json`, it remembers a removed validator whose vote it may still need.
        validator.connect({*self.script[self.position].live, *dict(validator.state.members.seats)})
        return cast(Replica, validator)


class SeatsTrial(ScriptedTrial):
    """Runs a protocol of the PBFT family, while removed validators forge commits."""

    subject: SeatsSubject
    make_subject = SeatsSubject

    def __init__(
        self,
        plan: Plan,
        actions: Collection[Action] | None = None,
        replica: MakeReplica | None = None,
    ) -> None:
        super().__init__(plan, actions, replica)
        self._checked_bases: dict[str, Base] = {}
        self.world.at(0, self._forge)

    def _forge(self, _: object) -> None:
        world = self.world
        world.at(world.now_us + world.random.randrange(4 * self.plan.unit_us), self._forge)
        running = self._running()
        if self.clients.stopped or not running:
            return
        target = world.random.choice(running)
        state = target.replica.state
        later = self.subject.script[target.replica.position :]
        memberships = [
            Members(dict(weights))
            for weights in (state.members.seats, *(seats.weights for seats in later))
        ]
        seats, chain = self.subject.script[self.subject.position], self.plan.chain
        traitors = select_traitors(seats.former, self.subject.twins, memberships)
        frames = list(forge(state, {n: seats.name_key(n) for n in traitors}, self.keys, chain))
        # The first key, or the one before the current one; each further rotation adds a mark.
        retired = {
            name: world.random.choice((name, key.decode()[:-1]))
            for name, key in state.period.rotated
            if key.startswith(f"{name}'".encode())
        }
        frames += abuse_retired_keys(state, retired, self.keys, chain)
        for sender, frame in frames:
            if target.alive:
                world.step(target, Received(sender, frame))

    def _check_membership(self, host: Host, effect: Decide, seats: Seats) -> None:
        """Check that the ledger's voters committed a block, with their true keys."""
        if effect.payload == FORGED:
            raise Violation(MEMBERSHIP, f"{host.name} accepts a block signed with former keys")
        state = host.replica.state
        period = state.history.after(effect.height - 1)
        keys = {name: period.keys[name] for name in seats.active if name in period.keys}
        newcomers, rotated = self.subject.list_true_keys(seats)
        if (period.members.seats, keys) != (seats.weights, dict(newcomers + rotated)):
            words = f"{period.members.names} with the keys {keys} committed height {effect.height}"
            raise Violation(MEMBERSHIP, f"{words}, but the ledger's validators are {seats.active}")
        if len(period.members.names) < group_size(len(seats.active)):
            raise Violation(MEMBERSHIP, f"{period.members.names} are too few for {seats.active}")
        if state.base is not None and self._checked_bases.get(host.name) is not state.base:
            self._checked_bases[host.name] = state.base
            if not state.checker.is_stable(state.base):
                words = f"no peer would accept the checkpoint of {host.name} at {state.base.height}"
                raise Violation(CHECKPOINTS, words)
