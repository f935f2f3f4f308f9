"""One replica with a host that does its effects at once: a write takes no time and never fails."""

from __future__ import annotations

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
"""Time of all clocks: the steps of these protocols do not depend on it."""
_encode = msgspec.msgpack.Encoder().encode
_read_frame = msgspec.msgpack.Decoder(Frame).decode


class Members:
    """The replicas of one chain: makes them, and reads what they say.

    Args:
        liar: the one that may sign anything; empty: nobody.
    """

    def __init__(self, protocol: ConsensusProtocol, names: Sequence[str], liar: str) -> None:
        self.protocol, self.liar = protocol, liar
        self._names = list(dict.fromkeys(names))
        self._first = configuration_of(0, dict.fromkeys(names, 1))
        self._keys = Keyring(CHAIN)
        for name in self._names:
            self._keys.signer(name)
        self._read = msgspec.msgpack.Decoder[Any](protocol.promises.grammar).decode

    def replica(self, name: str, records: Sequence[bytes]) -> Replica:
        """Make a replica from what is durable."""
        stored, _ = self.protocol.recover(self._first, records)
        origin = Origin(self.protocol.name, CHAIN, name, 1, self._names, 0, stored)
        return self.protocol.replica(origin, self._keys.signer(name), self._keys)

    def message(self, data: bytes) -> Any:
        """Return what a frame says."""
        return self._read(_read_frame(data).body)

    def frame(self, sender: str, receiver: str, message: object) -> bytes:
        """Return what a replica sends when it says this, whether its protocol lets it or not."""
        grammar, signer = self.protocol.promises.grammar, self._keys.signer(sender)
        return Framing[Any](CHAIN, sender, grammar, signer, self._keys).seal(message, receiver)

    def is_proved(self, decision: Decide) -> bool:
        """Tell whether the proof of a decision convinces a reader who knows only the members."""
        subject = sha256(decision.payload).digest()
        return self.protocol.proves(decision.proof, subject, CHAIN, self._first, self._keys)


class Hosted:
    """One replica, from a start of its process on, with what is durable then."""

    def __init__(self, name: str, members: Members, records: Sequence[bytes]) -> None:
        self.name, self._members, self.records = name, members, list(records)
        self.replica = members.replica(name, records)
        promises = members.protocol.promises
        self._promises = promises if name != members.liar else None
        """Rules of its signer; None for a liar, whose signer signs everything."""
        self._log = self._signed = promises.passed(promises.none, records)
        self.decided: list[tuple[int, bytes]] = []
        """(height, payload), in order."""
        self.sent: list[Send] = []
        self.judged: list[Judged] = []
        """Answers of its application."""
        self.timers: list[SetTimer | CancelTimer] = []

    def start(self) -> None:
        """Start the replica."""
        self._do(self.replica.start(NOW_MS))

    def step(self, event: Event) -> None:
        """Take an event, and do what follows.

        Raises:
            Violation: of a property that shows in one replica alone.
        """
        try:
            effects = self.replica.step(event, NOW_MS)
        except Exception as error:
            raise Violation("never raises", f"{self.name}: {error!r}") from error
        self._do(effects)

    def forget(self) -> None:
        """Begin new lists of what it sends, answers and waits for."""
        self.sent, self.judged, self.timers = [], [], []

    def memory(self) -> bytes:
        """Return a hash of what is durable, what it remembers, and what it has promised."""
        held = (memory_hash(self.replica), self.records, self.decided, self._signed)
        return blake2b(_encode(held), digest_size=16).digest()

    def _do(self, effects: Sequence[Effect]) -> None:
        for effect in effects:  # replicas sign in the middle of a step, before any effect is done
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
            elif isinstance(effect, Suspect) and effect.peer != self._members.liar:
                words = f"{self.name} suspects {effect.peer}: {effect.reason.value}"
                raise Violation("honest replicas are trusted", words)
        for effect in effects:
            if isinstance(effect, Persist):
                self.step(Persisted(effect.token))

    def _sign(self, promises: Promises, effect: Send) -> None:
        """Sign as `ReplicaSigner.sign` does."""
        message = self._members.message(effect.data)
        said = promises.said(self._signed, message, self.name, effect.peer)
        if isinstance(said, str):
            raise Violation("promises are kept", f"{self.name} {said}")
        self._signed = said

    def _write(self, records: Sequence[bytes]) -> None:
        """Write records as `ReplicaSigner.advance` expects it."""
        self.records += records
        if self._promises:
            held, self._log = self._log, self._promises.passed(self._log, records)
            if broken := self._promises.breaks(held, self._signed, self._log):
                raise Violation("promises are kept", f"{self.name} writes {broken}")
            self._signed = self._promises.joined(self._signed, self._log)

    def _decide(self, effect: Decide) -> None:
        words = f"{self.name} decides {effect.payload!r} at {effect.height}"
        if any(payload == effect.payload for _, payload in self.decided):
            raise Violation("decided once", f"{words} again")
        if not self._members.is_proved(effect):
            raise Violation("decisions are proved", f"{words} without")
        self.decided.append((effect.height, effect.payload))
