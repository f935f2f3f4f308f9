"""A replica host for model checking that applies effects instantly, with writes that never fail."""

from collections.abc import Sequence
from hashlib import blake2b, sha256
from typing import Any

import msgspec

from gridpact.consensus.configuration import configuration_of
from gridpact.consensus.frames import Frame, Framing
from gridpact.consensus.protocol import ConsensusProtocol, Origin, Promises
from gridpact.consensus.state_machine import (
    CancelTimer,
    Decide,
    Effect,
    Event,
    Judge,
    Judged,
    Persist,
    Persisted,
    Replica,
    Send,
    SetTimer,
    Suspect,
)
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.orders.fingerprints import memory_hash

CHAIN = b"gridpact simulator, orders".ljust(32, b"\x00")
NOW_MS = 10**10
"""Constant clock reading; the steps of these protocols do not depend on the time."""
_encode = msgspec.msgpack.Encoder().encode
_read_frame = msgspec.msgpack.Decoder(Frame).decode


class Members:
    """Creates the replicas of one chain, and encodes and decodes their messages.

    Args:
        equivocator: name of the Byzantine replica, which may sign anything; empty if there is none.
    """

    def __init__(self, protocol: ConsensusProtocol, names: Sequence[str], equivocator: str) -> None:
        self.protocol, self.equivocator = protocol, equivocator
        self._names = list(dict.fromkeys(names))
        self._first = configuration_of(0, dict.fromkeys(names, 1))
        self._keys = Keyring(CHAIN)
        for name in self._names:
            self._keys.signer(name)
        self._read = msgspec.msgpack.Decoder[Any](protocol.promises.grammar).decode

    def replica(self, name: str, records: Sequence[bytes]) -> Replica:
        """Create a replica from its durable records."""
        stored, _ = self.protocol.recover(self._first, records)
        origin = Origin(self.protocol.name, CHAIN, name, 1, self._names, 0, stored)
        return self.protocol.replica(origin, self._keys.signer(name), self._keys)

    def message(self, data: bytes) -> Any:
        """Decode the message in a frame."""
        return self._read(_read_frame(data).body)

    def frame(self, sender: str, receiver: str, message: object) -> bytes:
        """Return a signed frame for a message, even if the protocol forbids sending it."""
        grammar, signer = self.protocol.promises.grammar, self._keys.signer(sender)
        return Framing[Any](CHAIN, sender, grammar, signer, self._keys).seal(message, receiver)

    def is_proved(self, decision: Decide) -> bool:
        """Return whether a decision's proof verifies using only the member list."""
        subject = sha256(decision.payload).digest()
        return self.protocol.proves(decision.proof, subject, CHAIN, self._first, self._keys)


class ReplicaHost:
    """Runs one replica from a start or restart, beginning with its durable records."""

    def __init__(self, name: str, members: Members, records: Sequence[bytes]) -> None:
        self.name, self._members, self.records = name, members, list(records)
        self.replica = members.replica(name, records)
        promises = members.protocol.promises
        self._promises = promises if name != members.equivocator else None
        """Double-sign protection rules; None for a Byzantine replica, which signs everything."""
        self._log = self._signed = promises.passed(promises.none, records)
        self.decided: list[tuple[int, bytes]] = []
        """(height, payload), in order."""
        self.sent: list[Send] = []
        self.judged: list[Judged] = []
        """The application's validation results."""
        self.timers: list[SetTimer | CancelTimer] = []

    def start(self) -> None:
        """Start the replica."""
        self._apply_effects(self.replica.start(NOW_MS))

    def step(self, event: Event) -> None:
        """Deliver an event and apply its effects.

        Raises:
            Violation: a property that can be checked on a single replica is violated.
        """
        try:
            effects = self.replica.step(event, NOW_MS)
        except Exception as error:
            raise Violation("never raises", f"{self.name}: {error!r}") from error
        self._apply_effects(effects)

    def clear_outputs(self) -> None:
        """Clear the collected messages, validation results and timer changes."""
        self.sent, self.judged, self.timers = [], [], []

    def memory(self) -> bytes:
        """Return a hash of the durable records, the in-memory state and the sign state."""
        parts = (memory_hash(self.replica), self.records, self.decided, self._signed)
        return blake2b(_encode(parts), digest_size=16).digest()

    def _apply_effects(self, effects: Sequence[Effect]) -> None:
        for effect in effects:  # Replicas sign during a step, before any effect is applied.
            if self._promises and isinstance(effect, Send):
                self._sign(self._promises, effect)
        for effect in effects:
            if isinstance(effect, Send):
                self.sent.append(effect)
            elif isinstance(effect, SetTimer | CancelTimer):
                self.timers.append(effect)
            elif isinstance(effect, Persist):
                self._write(effect.records)
            elif isinstance(effect, Judge):
                self.judged.append(Judged(effect.token, sha256(effect.payload).digest()))
            elif isinstance(effect, Decide):
                self._decide(effect)
            elif isinstance(effect, Suspect) and effect.peer != self._members.equivocator:
                words = f"{self.name} suspects {effect.peer}: {effect.reason.value}"
                raise Violation("honest replicas are trusted", words)
        for effect in effects:
            if isinstance(effect, Persist):
                self.step(Persisted(effect.token))

    def _sign(self, promises: Promises, effect: Send) -> None:
        """Sign as `ReplicaSigner.sign` does."""
        message = self._members.message(effect.data)
        signed = promises.said(self._signed, message, self.name, effect.peer)
        if isinstance(signed, str):
            raise Violation("promises are kept", f"{self.name} {signed}")
        self._signed = signed

    def _write(self, records: Sequence[bytes]) -> None:
        """Persist records and check them as `ReplicaSigner.advance` does."""
        self.records += records
        if self._promises:
            held, self._log = self._log, self._promises.passed(self._log, records)
            if broken := self._promises.breaks(held, self._signed, self._log):
                raise Violation("promises are kept", f"{self.name} writes {broken}")
            self._signed = self._promises.joined(self._signed, self._log)

    def _decide(self, effect: Decide) -> None:
        words = f"{self.name} committed {effect.payload!r} at height {effect.height}"
        if any(payload == effect.payload for _, payload in self.decided):
            raise Violation("decided once", f"{words} again")
        if not self._members.is_proved(effect):
            raise Violation("decisions are proved", f"{words} without a valid proof")
        self.decided.append((effect.height, effect.payload))
