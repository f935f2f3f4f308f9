"""Mutants of the signing guard with one bug each, which `RollbackTrial` must detect."""

from dataclasses import dataclass
from typing import Any

from gridpact.lab.simulator.rollbacks.invariants import (
    ASKS_FIRST,
    CATCHES_UP,
    NEVER_AGAIN,
    NO_FALSE_ALARM,
    STAYS_SILENT,
)
from gridpact.lab.simulator.rollbacks.trial import GuardParts
from gridpact.lab.simulator.subjects import with_parts
from gridpact.lab.simulator.trial import LIVENESS
from gridpact.node.guard.gate import Gate
from gridpact.node.guard.state_machine import Guard, Phase
from gridpact.node.guard.witness import FindKey, Witness
from gridpact.node.signer.statements import Reader


class ImpatientGuard(Guard):
    """Does not wait for any answer."""

    def _count_answers(self) -> None:
        self._is_waiting = False


class DemandingGuard(Guard):
    """Does not count itself in the quorum."""

    def _count_answers(self) -> None:
        self._is_waiting = not self._validators.is_quorum(self._answered - {self.name})


class MuteGuard(Guard):
    """Answers only once it may sign."""

    def _answer(self, peer: str, now_ms: int) -> None:
        if self.phase is Phase.CLEARED:
            super()._answer(peer, now_ms)


class ForgetfulWitness(Witness):
    """Loses the peers' statements at a restart."""

    def __init__(self, reader: Reader, find_key: FindKey, _stored: object) -> None:
        super().__init__(reader, find_key)


class GullibleWitness(Witness):
    """Accepts evidence without verifying its signatures."""

    def __init__(self, reader: Reader, _find_key: FindKey, stored: Any) -> None:
        super().__init__(reader, lambda statement: statement.signer.encode(), stored)


class HastyGate(Gate):
    """Lets an allowed validator vote above its floor before it has caught up."""

    @property
    def is_open(self) -> bool:
        """Whether the guard is content."""
        return self.guard.phase is Phase.CLEARED


class FloorlessGate(Gate):
    """Lets an allowed validator vote anywhere once it has caught up."""

    def _permits(self, message: Any, mark: Any) -> bool:
        return self.is_open or super()._permits(message, mark)


@dataclass(frozen=True, slots=True)
class GuardMutant:
    """A mutant and the violation that it must cause on PBFT."""

    parts: GuardParts
    rules: tuple[str, ...]
    """Properties of which one must be violated."""
    seed: int
    """The first seed that detects the bug."""


_REPEATS = (STAYS_SILENT, NEVER_AGAIN, CATCHES_UP)
BROKEN_GUARDS = {
    "no quorum is awaited": GuardMutant(GuardParts(guard=ImpatientGuard), (ASKS_FIRST,), 1),
    "it does not count itself": GuardMutant(GuardParts(guard=DemandingGuard), (LIVENESS,), 0),
    "no answer while silent": GuardMutant(GuardParts(guard=MuteGuard), (LIVENESS,), 0),
    "proofs are ignored": GuardMutant(
        GuardParts(guard=with_parts(Guard, _is_forgotten=lambda *_: False)), _REPEATS, 0
    ),
    "proofs are not verified": GuardMutant(
        GuardParts(guard=with_parts(Guard, _is_authentic=lambda *_: True)), (NO_FALSE_ALARM,), 1
    ),
    "statements are not stored": GuardMutant(GuardParts(witness=ForgetfulWitness), _REPEATS, 2),
    "evidence is not verified": GuardMutant(
        GuardParts(witness=GullibleWitness), (NO_FALSE_ALARM,), 1
    ),
    "it votes before it has caught up": GuardMutant(GuardParts(gate=HastyGate), _REPEATS, 0),
    "the floor is ignored": GuardMutant(GuardParts(gate=FloorlessGate), (NEVER_AGAIN,), 7),
}
"""Mutants, keyed by a description of the bug."""
