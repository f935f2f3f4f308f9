"""Raft with a ledger that changes its validators: learners, joint consensus and seat gossip."""

from collections.abc import Collection
from dataclasses import dataclass
from functools import cached_property
from random import Random
from typing import Any, cast

from gridpact.consensus.configuration import voters_of
from gridpact.consensus.raft import RaftReplica
from gridpact.consensus.raft.protocol import RaftView
from gridpact.consensus.state_machine import (
    Decide,
    Effect,
    Event,
    Overdue,
    Propose,
    Received,
    Reconfigure,
    Refused,
    Replica,
    Restore,
    Seated,
    Send,
)
from gridpact.lab.simulator.faults import CHANGE_TOKENS
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.seats.ledger import MEMBERSHIP, ScriptedSubject, ScriptedTrial
from gridpact.lab.simulator.seats.script import Seats, advance
from gridpact.lab.simulator.seats.validator import OwnKeys
from gridpact.lab.simulator.subjects import RaftSubject

_GOSSIP = b"known seats"
"""Prefix of a frame with the sender's `SeatsFile`: its position, and then its names."""


@dataclass(slots=True)
class SeatsFile:
    """The newest seats that a validator knows, which survive a crash like `seats.json`."""

    position: int
    live: set[str]


class RaftValidator:
    """A simulated node around a Raft replica, to which other attributes are delegated.

    It talks only to the seats that it knows, and accepts only their latest keys.
    """

    def __init__(self, replica: RaftReplica, subject: ScriptedSubject, known: SeatsFile) -> None:
        self._replica, self._subject, self._known = replica, subject, known
        self._view = RaftView(replica)
        self._position = 0
        """Number of commands that this validator has executed."""
        self._announced = b""

    def __getattr__(self, name: str) -> Any:
        return getattr(self._replica, name)

    @property
    def seats(self) -> Seats:
        """The seats in this validator's ledger."""
        return self._subject.script[self._position]

    @property
    def may_propose(self) -> bool:
        """Whether this replica leads and has committed its whole log."""
        return self._view.leadership().ready

    def connect(self, names: Collection[str]) -> None:
        """Take the current seats from the operator, but only if all known peers have left."""
        if not self._known.live & set(self._subject.script[-1].active) - {self.name}:
            self._learn(self._subject.position, {*names, *self._known.live})

    def start(self, now_ms: int) -> list[Effect]:
        """Start the replica."""
        return self._handle(self._replica.start(now_ms), now_ms)

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Pass an event to the replica. Like a real node, it has one block in flight at most."""
        if isinstance(event, Received) and event.peer not in self._known.live:
            return []
        if isinstance(event, Received) and event.data.startswith(_GOSSIP):
            position, *names = event.data.removeprefix(_GOSSIP).decode().split()
            self._learn(int(position), set(names))
            return self._handle([], now_ms)
        if isinstance(event, Propose) and not self.may_propose:
            return [Refused(event.token, self._replica.leader)]
        if isinstance(event, Overdue):
            self._announced = b""  # stands for the reconnection that follows a lost frame
        return self._handle(self._replica.step(event, now_ms), now_ms)

    def _learn(self, position: int, live: set[str]) -> None:
        if position > self._known.position:
            self._known.position = position
            self._known.live = live

    def _handle(self, effects: list[Effect], now_ms: int) -> list[Effect]:
        """Execute commits, follow the ledger's seats, and drop messages to unconnected replicas."""
        known, leadership = self._known, self._view.leadership()
        effects = [e for e in effects if type(e) is not Send or e.peer in known.live]
        for effect in effects:
            if type(effect) is Decide:
                self._position = advance(self._position, [effect.payload])
            elif type(effect) is Restore:
                count = int.from_bytes(effect.data[:8], "big")
                self._position = advance(0, self._subject.checker.payloads[:count])
        if self._position >= known.position:
            known.position = self._position
            known.live = self.seats.live | (known.live & leadership.participants)
        effects += self._announce(now_ms)
        if leadership.ready and leadership.weights != self.seats.weights:
            effects += self._replica.step(Reconfigure(CHANGE_TOKENS, self.seats.weights), now_ms)
        return effects

    def _announce(self, now_ms: int) -> list[Effect]:
        """Tell the replica and the peers the known seats, unless they have been told."""
        known = self._known
        frame = _GOSSIP + " ".join([str(known.position), *sorted(known.live)]).encode()
        if frame == self._announced:
            return []
        self._announced = frame
        seats, peers = self._subject.script[known.position], sorted(known.live - {self.name})
        self._replica.state.framing.use_keys(
            {n: seats.name_key(n).encode() for n in seats.rotations}
        )
        effects = self._replica.step(Seated(tuple(peers)), now_ms)
        return effects + [Send(peer, frame) for peer in peers]


class RaftSeatsSubject(ScriptedSubject, RaftSubject):
    """Adapter for Raft with changing validators, each of which starts from the genesis alone."""

    must_be_told = True

    @cached_property
    def _files(self) -> dict[str, SeatsFile]:
        return {name: SeatsFile(0, self.script[0].live) for name in self._names}

    def replica(self, host: Host, random: Random) -> Replica:
        """Recover a validator from its log and its known seats."""
        self.signers[host.name] = OwnKeys(self._keys, host.name)
        replica = cast(RaftReplica, super().replica(host, random))
        return cast(Replica, RaftValidator(replica, self, self._files[host.name]))


class RaftSeatsTrial(ScriptedTrial):
    """Checks Raft's own invariants, and that each block has the ledger's configuration."""

    make_subject = RaftSeatsSubject

    def _check_membership(self, host: Host, effect: Decide, seats: Seats) -> None:
        log = host.replica.log
        if effect.height <= log.snapshot.index:
            return  # a snapshot has overtaken the block while it waited for the disk
        configuration = log.configuration_at(effect.height)
        if configuration.is_joint or configuration.voters != voters_of(dict(seats.weights)):
            words = f"{configuration} committed index {effect.height} instead of {seats.weights}"
            raise Violation(MEMBERSHIP, words)
