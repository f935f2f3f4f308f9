"""A simulated validator: the application and the connections around a PBFT replica."""

from collections.abc import Callable, Collection, Sequence
from typing import Any

from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.state_machine import (
    Compact,
    Decide,
    Effect,
    Event,
    Judge,
    Judged,
    Keys,
    Met,
    Overdue,
    Parted,
    Propose,
    Received,
    Reconfigure,
    Refused,
    Restore,
    Seated,
    Send,
)
from gridpact.lab.simulator.faults import CHANGE_TOKENS
from gridpact.lab.simulator.keys import Keyring
from gridpact.lab.simulator.seats.script import Seats, advance


class KnownKeys:
    """A `Verifier` that knows only some names. Other keys must come from a membership change."""

    def __init__(self, keys: Keyring, names: Collection[str]) -> None:
        self._keys, self.names = keys, set(names)

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Return whether `sender` is known and signed the data."""
        return sender in self.names and self._keys.verify(sender, data, signature)

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Return whether the holder of a public key signed the data."""
        return self._keys.verify_key(key, data, signature)


class OwnKeys:
    """A `RotatingSigner` that has all keys of one validator."""

    def __init__(self, keys: Keyring, name: str) -> None:
        self._keys, self._name = keys, name
        self.use_key(None)

    def use_key(self, key: bytes | None) -> None:
        """Select a key, unless it is that of another validator."""
        holder = self._name if key is None else key.decode()
        self._signer = self._keys.signer(holder if holder.rstrip("'") == self._name else self._name)

    def sign(self, data: bytes) -> bytes:
        """Sign with the selected key."""
        return self._signer.sign(data)


class Validator:
    """A simulated node around a replica, to which other attributes are delegated.

    It requests and validates membership changes according to its own ledger, connects to the seats
    in that ledger, and disconnects a removed validator once that has lost its vote.

    Args:
        known: The replica's verifier, which learns the key of each peer that is connected.
        payloads: All committed payloads, from which a snapshot's position is derived.
        certified: Returns the newcomers' and the rotated keys that a change must certify.
        list_rotated: Returns the true rotated keys, under which blocks must be committed.
        disconnects: Whether removed validators are disconnected at all.
        keeps_keys: Whether it is a Byzantine leader that proposes blocks instead of rotations.
    """

    def __init__(
        self,
        replica: PbftReplica,
        script: Sequence[Seats],
        known: KnownKeys,
        payloads: Sequence[bytes],
        certified: Callable[[Seats], tuple[Keys, Keys]],
        *,
        list_rotated: Callable[[Seats], Keys],
        disconnects: bool,
        keeps_keys: bool,
    ) -> None:
        self._keeps_keys = keeps_keys
        self._list_rotated = list_rotated
        self._replica, self._script, self._known = replica, script, known
        self._payloads, self._certified, self._disconnects = payloads, certified, disconnects
        self.position = 0
        """Number of commands that this validator has executed."""
        self.peers: set[str] = set()
        self._pending: list[Effect] = []
        """Effects of changed connections, which the next step returns."""
        self._snapshot: Compact | None = None
        """A snapshot that is still being written while a key changes."""
        self._invalid = 0
        """Token of the last proposal that the application found invalid."""

    def __getattr__(self, name: str) -> Any:
        return getattr(self._replica, name)

    @property
    def seats(self) -> Seats:
        """The seats in this validator's ledger."""
        return self._script[self.position]

    def connect(self, names: Collection[str]) -> None:
        """Connect to validators that the ledger or the operator names."""
        self._known.names.update(names)
        for name in sorted(set(names) - self.peers):
            self.peers.add(name)
            self._pending += self._replica.step(Met(name), self._replica.state.now_ms)

    def start(self, now_ms: int) -> list[Effect]:
        """Start the replica."""
        effects = self._replica.start(now_ms)
        return self._handle(effects + self._replica.step(Seated(tuple(sorted(self.peers))), now_ms))

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Pass an event to the replica. A pending membership change precedes every block."""
        if isinstance(event, Received) and event.peer not in self.peers:
            return []
        if isinstance(event, Judged) and event.token == self._invalid:
            event = Judged(event.token, b"")
        effects, self._pending = self._pending, []
        replica, seats = self._replica, self.seats
        is_due = isinstance(event, Propose | Overdue) and replica.may_propose
        period = replica.state.period
        rotated = self._list_rotated(seats)
        if rotated != period.rotated and isinstance(event, Compact):
            self._snapshot = event
            return self._handle(effects)
        if rotated == period.rotated and self._snapshot is not None:
            effects += replica.step(self._snapshot, now_ms)
            self._snapshot = None
        wanted = seats.weights, period.rotated if self._keeps_keys else rotated
        if is_due and wanted != (period.members.seats, period.rotated):
            change = Reconfigure(CHANGE_TOKENS, seats.weights, *self._certified(seats))
            effects += [e for e in replica.step(change, now_ms) if not isinstance(e, Refused)]
        return self._handle([*effects, *replica.step(event, now_ms)])

    def _handle(self, effects: list[Effect]) -> list[Effect]:
        """Execute commits and validate proposals; drop messages to unconnected replicas."""
        kept = [e for e in effects if type(e) is not Send or e.peer in self.peers]
        for effect in kept:
            if type(effect) is Decide:
                self._move_to(advance(self.position, [effect.payload]))
            elif type(effect) is Restore:
                count = int.from_bytes(effect.data[:8], "big")
                self._move_to(advance(0, self._payloads[:count]))
            elif type(effect) is Judge and effect.weights and not self._is_valid(effect):
                self._invalid = effect.token
        if self._disconnects:
            for name in self.seats.former:
                if name in self.peers and name not in dict(self._replica.state.members.seats):
                    self.peers.remove(name)
                    self._pending += self._replica.step(Parted(name), self._replica.state.now_ms)
        return kept

    def _move_to(self, position: int) -> None:
        if position != self.position:
            self.position = position
            self.connect(self.seats.live)

    def _is_valid(self, question: Judge) -> bool:
        seats = self.seats
        rotated = question.rotated if self._keeps_keys else self._list_rotated(seats)
        keys = ((), rotated) if question.payload else self._certified(seats)
        return (question.weights, question.keys, question.rotated) == (seats.weights, *keys)
