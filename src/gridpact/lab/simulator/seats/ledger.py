"""The scripted ledger that changes the validators of any protocol during a run."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from random import Random
from typing import Any

from gridpact.consensus.state_machine import (
    Decide,
    Propose,
)
from gridpact.lab.simulator.faults import CHANGE_TOKENS, Action
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.schedule import Plan
from gridpact.lab.simulator.seats.script import Seats, advance, command, draw_script
from gridpact.lab.simulator.subjects import MakeReplica, Subject
from gridpact.lab.simulator.trial import Trial, TrialOutcome

MEMBERSHIP = "members are the ledger's"
COMMAND_POLLS_A_UNIT = 20
"""Attempts to submit a command to a busy leader, at least, per minimum election timeout."""


class ScriptedSubject(Subject):
    """A protocol whose founders and later validators come from a script."""

    def __init__(
        self,
        plan: Plan,
        keys: Keyring,
        by_name: Mapping[str, Sequence[Host]],
        make: MakeReplica | None,
    ) -> None:
        self._random = Random(f"script/{plan.seed}")
        self.script = draw_script(plan, self._random)
        for seats in self.script:
            for name in seats.active:
                keys.signer(seats.name_key(name))
        super().__init__(replace(plan, weights=dict(self.script[0].weights)), keys, by_name, make)

    @property
    def position(self) -> int:
        """Number of commands that are committed."""
        return advance(0, self.checker.payloads)

    def members(self, leader: Any) -> Iterable[str]:
        """Return the voters and the validators that are joining."""
        return sorted(leader.seats.live)


class ScriptedTrial(Trial, ABC):
    """Submits the script's commands as soon as possible, and counts those that took effect."""

    subject: ScriptedSubject

    def __init__(
        self,
        plan: Plan,
        actions: Collection[Action] | None = None,
        replica: MakeReplica | None = None,
    ) -> None:
        super().__init__(plan, actions, replica)
        self._positions: list[int] = []
        """For each block, the position in the script of the seats that had to commit it."""
        self._attempts = 0
        self.world.executed = self._on_executed
        self.world.at(0, self._submit_command)
        self.world.at(plan.active_us, self._announce_seats)

    def run(self) -> TrialOutcome:
        """Run the simulation, and count the changes under which a block has been committed."""
        outcome = super().run()
        script = self.subject.script[: max(self._positions, default=0) + 1]
        last = script[-1]
        return replace(
            outcome,
            joins=len({name for seats in script for name in seats.active}) - len(script[0].active),
            removals=len(last.former),
            rotations=len(last.rotations),
            reweightings=sum(bool(seats.scores) for seats in script),
        )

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

    def _announce_seats(self, _: object) -> None:
        """Connect each running validator to the current validator set, as its operator would."""
        for host in self.world.up():
            host.replica.connect(self.subject.script[self.subject.position].live)

    def _on_executed(self, host: Host, effect: Decide) -> None:
        if host.count > len(self._positions):
            self._positions.append(advance(0, self.checker.payloads[: host.count - 1]))
        self._check_membership(host, effect, self.subject.script[self._positions[host.count - 1]])

    @abstractmethod
    def _check_membership(self, host: Host, effect: Decide, seats: Seats) -> None:
        """Raise a `Violation` unless these seats have committed the block."""
