"""A simulated validator: a replica behind the signing guard, with the guard's files."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any

from gridpact.consensus.state_machine import (
    Decide,
    Effect,
    Event,
    Persist,
    Received,
    Replica,
    Send,
    SetTimer,
    TimerFired,
)
from gridpact.lab.simulator.keys import Keyring
from gridpact.node.guard.gate import Gate
from gridpact.node.guard.state_machine import Phase
from gridpact.node.guard.validators import list_unanimous
from gridpact.node.membership.quorum import count_tolerated_faults, has_quorum
from gridpact.node.signer.client import is_withheld
from gridpact.node.signer.statements import Floor, Statement

GUARD_PREFIX = b"\xc1"
"""Stands for the guard's channel. No MessagePack value, and so no frame, starts with this byte."""
TICK = "guard"


@dataclass(frozen=True, slots=True)
class GuardFiles:
    """The state that a guard keeps on disk."""

    statements: tuple[Statement, ...] = ()
    shown: Floor | None = None
    floor: Floor | None = None


class FixedValidators:
    """Implements `Validators` for a group that never changes."""

    def __init__(self, name: str, engine: str, weights: Mapping[str, int], keys: Keyring) -> None:
        self._name, self._engine, self._weights, self._keys = name, engine, weights, keys

    def list_peers(self) -> list[str]:
        """Return the names of the other validators."""
        return [name for name in self._weights if name != self._name]

    def count_faults(self) -> int:
        """Return how many of the peers may be Byzantine."""
        return count_tolerated_faults(self._engine, len(self.list_peers()))

    def is_quorum(self, names: Collection[str]) -> bool:
        """Return whether these validators are a quorum."""
        return has_quorum(self._engine, self._weights, names)

    def list_unanimous(self) -> list[str]:
        """Return the sorted voters if every quorum needs them all, and otherwise nothing."""
        return list_unanimous(self._engine, self._weights)

    def find_key(self, statement: Statement) -> bytes | None:
        """Return the signer's public key if it verifies the statement."""
        is_valid = self._keys.verify(statement.signer, statement.data, statement.signature)
        return self._keys.public_key(statement.signer) if is_valid else None


class GuardedReplica:
    """A simulated replica with a guard, connected as by `Host` and `GuardService` in a node.

    Args:
        save: stores the guard's files.
        tick_ms: interval of repeated requests.
    """

    def __init__(
        self, replica: Replica, gate: Gate, save: Callable[[GuardFiles], None], tick_ms: int
    ) -> None:
        self._replica, self.gate, self.guard = replica, gate, gate.guard
        self._save, self._tick_ms = save, tick_ms
        self._stored = tuple(self.guard.witness.list_stored())

    def __getattr__(self, name: str) -> Any:
        return getattr(self._replica, name)

    @property
    def leader(self) -> str:
        """The leader that the replica follows; empty while it must not vote."""
        return self._replica.leader if self.gate.is_open else ""

    def start(self, now_ms: int) -> list[Effect]:
        """Start the replica, and ask the peers."""
        return self._finish([*self._ask(), *self._replica.start(now_ms)])

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Pass an event to the guard or through the gate."""
        if isinstance(event, Received) and event.data.startswith(GUARD_PREFIX):
            self.guard.on_message(event.peer, event.data[1:], now_ms)
            effects = []
        elif isinstance(event, TimerFired) and event.timer == TICK:
            self.gate.may_fetch = True
            effects = self._ask()
        else:
            effects = self._pass_gate(event, now_ms)
        for held in self.gate.release():
            effects += self._pass_gate(held, now_ms)
        return self._finish(effects)

    def _ask(self) -> list[Effect]:
        """Ask until all have answered, as a node does whenever a connection opens."""
        self.guard.ask_again()
        return [SetTimer(TICK, self._tick_ms)] if self.guard.list_unanswered() else []

    def _pass_gate(self, event: Event, now_ms: int) -> list[Effect]:
        effects = self.gate.intercept(event)
        return self._replica.step(event, now_ms) if effects is None else effects

    def _finish(self, effects: list[Effect]) -> list[Effect]:
        guard = self.guard
        is_writing = any(type(effect) in (Persist, Decide) for effect in effects)
        if is_writing:
            self._stored = tuple(guard.witness.list_stored())
        if is_writing or guard.phase is Phase.SILENT:
            self._save(GuardFiles(self._stored, guard.shown, guard.floor))
        if guard.phase is not Phase.CLEARED or guard.floor is not None:
            effects = [e for e in effects if not (isinstance(e, Send) and is_withheld(e.data))]
        messages = guard.take_messages()
        return [*(Send(peer, GUARD_PREFIX + data) for peer, data in messages), *effects]
