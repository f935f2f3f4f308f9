"""A run in which validators join, leave and rotate keys under faults, and its invariants."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import groupby, pairwise
from random import Random
from typing import Any, cast

from gridpact.consensus.frames import Framing
from gridpact.consensus.pbft import PbftMessage, recover
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.records import Base
from gridpact.consensus.pbft.views import epoch_of
from gridpact.consensus.state_machine import Decide, Keys, Propose, Received, Replica
from gridpact.lab.simulator.faults import CHANGE_TOKENS, Action
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.schedule import Plan
from gridpact.lab.simulator.seats.forgery import FORGED, forge, select_traitors
from gridpact.lab.simulator.seats.script import Seats, advance, command, draw_script
from gridpact.lab.simulator.seats.theft import abuse_retired_keys
from gridpact.lab.simulator.seats.validator import KnownKeys, OwnKeys, Validator
from gridpact.lab.simulator.subjects import MakeReplica, PbftSubject
from gridpact.lab.simulator.trial import Trial, TrialOutcome

MEMBERSHIP = "members are the ledger's"
CHECKPOINTS = "checkpoints are proved"
COMMAND_POLLS_A_UNIT = 20
"""Attempts to submit a command to a busy leader, at least, per minimum election timeout."""


class SeatsSubject(PbftSubject):
    """Adapter for PBFT with changing validators; it verifies proofs from the founders' keys."""

    def __init__(
        self,
        plan: Plan,
        keys: Keyring,
        by_name: Mapping[str, Sequence[Host]],
        make: MakeReplica | None,
    ) -> None:
        random = Random(f"script/{plan.seed}")
        self.script = draw_script(plan, random)
        founders = self.script[0]
        for seats in self.script:
            for name in seats.active:
                keys.signer(seats.name_key(name))
        super().__init__(replace(plan, weights=dict(founders.weights)), keys, by_name, make)
        self._verifier = KnownKeys(keys, founders.active)
        # Without disconnection, only the protocol protects against removed validators.
        self._disconnects = random.random() < 0.5
        self._equivocators_keep_keys = random.random() < 0.5
        self.twins = {name for name, hosts in by_name.items() if len(hosts) > 1}
        self._equivocators = [hosts[1] for hosts in by_name.values() if len(hosts) > 1]

    @property
    def position(self) -> int:
        """Number of commands that are committed."""
        return advance(0, self.checker.payloads)

    def list_newcomer_keys(self, seats: Seats) -> Keys:
        """Return the keys of the voters that are not founders."""
        founders = self.script[0].active
        return tuple((n, self._keys.public_key(n)) for n in seats.active if n not in founders)

    def replica(self, host: Host, random: Random) -> Replica:
        """Recover a validator, which knows only the addresses of the current seats."""
        known = KnownKeys(self._keys, self.script[0].active)
        signer = OwnKeys(self._keys, host.name)
        framing: Framing[Any] = Framing(self._plan.chain, host.name, PbftMessage, signer, known)
        stored = recover(self._first, host.disk.records)

        def list_true_keys(seats: Seats) -> tuple[Keys, Keys]:
            return self.list_newcomer_keys(seats), seats.rotated

        def own_key(seats: Seats) -> tuple[Keys, Keys]:
            """Return a Byzantine twin's claim that newcomers and rotations have its key."""
            key, (newcomers, rotated) = self._keys.public_key(host.name), list_true_keys(seats)
            return tuple((n, key) for n, _ in newcomers), tuple((n, key) for n, _ in rotated)

        validator = Validator(
            self._make(host.name, stored, (), self._plan.unit_ms, framing),
            self.script,
            known,
            self.checker.payloads,
            own_key if host in self._equivocators else list_true_keys,
            disconnects=self._disconnects,
            keeps_keys=self._equivocators_keep_keys and host in self._equivocators,
        )
        validator.connect(self.script[self.position].live)
        return cast(Replica, validator)

    def members(self, leader: Any) -> Iterable[str]:
        """Return the voters and the validators that are joining."""
        return sorted(cast(Validator, leader).seats.live)


class SeatsTrial(Trial):
    """Submits the script's commands as soon as possible, while removed validators forge commits."""

    subject: SeatsSubject
    make_subject = SeatsSubject

    def __init__(
        self,
        plan: Plan,
        actions: Collection[Action] | None = None,
        replica: MakeReplica | None = None,
    ) -> None:
        super().__init__(plan, actions, replica)
        epochs = groupby(self.subject.script, lambda seats: (seats.active, seats.rotated))
        self._epochs = [next(group) for _, group in epochs]
        """The seats at the start of each epoch."""
        self._memberships = [Members(dict(seats.weights)) for seats in self._epochs]
        self._checked_bases: dict[str, Base] = {}
        self._epoch = 0
        """The latest epoch in which a block has been committed."""
        self._attempts = 0
        self.world.executed = self._check_membership
        self.world.at(0, self._submit_command)
        self.world.at(0, self._forge)
        self.world.at(plan.active_us, self._announce_seats)

    def run(self) -> TrialOutcome:
        """Run the simulation, and count the joins, removals and rotations that took effect."""
        outcome = super().run()
        sizes = [len(members.names) for members in self._memberships[: self._epoch + 1]]
        joins = sum(after > before for before, after in pairwise(sizes))
        removals = sum(after < before for before, after in pairwise(sizes))
        rotations = len(self._epochs[self._epoch].rotations)
        return replace(outcome, joins=joins, removals=removals, rotations=rotations)

    def _running(self) -> list[Host]:
        return [host for host in self.world.up() if host.paused_until_us <= self.world.now_us]

    def _submit_command(self, _: object) -> None:
        world, position = self.world, self.subject.position
        if self.clients.stopped or position + 1 == len(self.subject.script):
            return
        leader = world.leader()
        # A leader rejects proposals while a block is in flight. The command must find the gaps
        # between the clients' blocks, or busy clients would keep the membership from changing.
        pause_us = self.plan.unit_us // COMMAND_POLLS_A_UNIT
        if leader is not None and leader in self._running() and leader.replica.may_propose:
            self._attempts += 1
            world.step(leader, Propose(CHANGE_TOKENS, command(position, self._attempts)))
            pause_us = self.plan.unit_us
        world.at(world.now_us + 1 + world.random.randrange(pause_us), self._submit_command)

    def _forge(self, _: object) -> None:
        world = self.world
        world.at(world.now_us + world.random.randrange(4 * self.plan.unit_us), self._forge)
        running = self._running()
        if self.clients.stopped or not running:
            return
        target = world.random.choice(running)
        state = target.replica.state
        memberships = self._memberships[epoch_of(state.view) :]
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

    def _announce_seats(self, _: object) -> None:
        """Connect each running validator to the current validator set, as its operator would."""
        for host in self.world.up():
            host.replica.connect(self.subject.script[self.subject.position].live)

    def _check_membership(self, host: Host, effect: Decide) -> None:
        """Check that the ledger's voters committed a block, with their true keys."""
        if effect.payload == FORGED:
            raise Violation(MEMBERSHIP, f"{host.name} accepts a block signed with former keys")
        state = host.replica.state
        period = state.history.after(effect.height - 1)
        seats = self.subject.script[advance(0, self.checker.payloads[: host.count - 1])]
        keys = {name: period.keys[name] for name in seats.active if name in period.keys}
        true_keys = dict((*self.subject.list_newcomer_keys(seats), *seats.rotated))
        if (period.members.voters, keys) != (seats.weights, true_keys):
            words = f"{period.members.names} with the keys {keys} committed height {effect.height}"
            raise Violation(MEMBERSHIP, f"{words}, but the ledger's validators are {seats.active}")
        self._epoch = max(self._epoch, epoch_of(period.first_view))
        if state.base is not None and self._checked_bases.get(host.name) is not state.base:
            self._checked_bases[host.name] = state.base
            if not state.checker.is_stable(state.base):
                words = f"no peer would accept the checkpoint of {host.name} at {state.base.height}"
                raise Violation(CHECKPOINTS, words)
