"""A Raft test harness in which the test controls every message, timer and disk write.

Like a real host, a `Group` executes each replica's effects in order: effects after a `Persist` wait
until its records are on disk, while later events are still processed. Signatures are keyed hashes.
`run` adds message delays and advances time.
"""

import hashlib
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from random import Random

import msgspec

from gridpact.consensus.configuration import Configuration, configuration_of
from gridpact.consensus.frames import Frame, Framing
from gridpact.consensus.raft import RaftMessage, RaftReplica, Role, Rules, recover
from gridpact.consensus.raft.records import first_start
from gridpact.consensus.state_machine import (
    CancelTimer,
    Decide,
    Effect,
    Event,
    Persist,
    Persisted,
    ReadReady,
    Received,
    Refused,
    Restore,
    Send,
    SetTimer,
    Suspect,
    TimerFired,
)

CHAIN = b"c" * 32
_read_frame = msgspec.msgpack.Decoder(Frame).decode
_read_message = msgspec.msgpack.Decoder(RaftMessage).decode


class KeyedHash:
    """Signs for one name and verifies for all, using the name as the hash key."""

    def __init__(self, name: str = "") -> None:
        self.name = name

    def sign(self, data: bytes) -> bytes:
        return hashlib.blake2b(data, key=self.name.encode(), digest_size=16).digest()

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        return KeyedHash(sender).sign(data) == signature

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        return self.verify(key.decode(), data, signature)


def framing(name: str, chain: bytes = CHAIN) -> Framing[RaftMessage]:
    return Framing(chain, name, RaftMessage, KeyedHash(name), KeyedHash())


def message_in(data: bytes) -> RaftMessage:
    """Decode the message in a frame without verifying its signature."""
    return _read_message(_read_frame(data).body)


@dataclass(frozen=True, slots=True)
class Wire:
    """A message in flight."""

    due_ms: int
    sender: str
    receiver: str
    data: bytes

    @property
    def message(self) -> RaftMessage:
        return message_in(self.data)


@dataclass(slots=True)
class Host:
    """A replica with its disk, timers and output effects."""

    name: str
    replica: RaftReplica
    disk: list[bytes] = field(default_factory=list)
    held: bool = False
    """Whether the disk is stalled, so that writes wait for `Group.save`."""
    up: bool = True
    queue: deque[Effect] = field(default_factory=deque)
    timers: dict[str, int] = field(default_factory=dict)
    told: list[Effect] = field(default_factory=list)
    """`Decide`, `Restore`, `ReadReady`, `Refused`, `Suspect`, in order."""

    @property
    def decided(self) -> list[tuple[int, bytes]]:
        return [
            (effect.height, effect.payload) for effect in self.told if isinstance(effect, Decide)
        ]

    @property
    def suspects(self) -> list[Suspect]:
        return [effect for effect in self.told if isinstance(effect, Suspect)]


class Group:
    """Replicas, the links between them, and a clock."""

    def __init__(
        self,
        rules: Rules,
        configuration: Configuration | Mapping[str, int],
        *,
        seed: int = 0,
        spares: Mapping[str, Configuration] | None = None,
        delay_ms: Callable[[str, str], int] = lambda _sender, _receiver: 0,
        watch: Callable[[str, Effect], None] = lambda _name, _effect: None,
    ) -> None:
        if not isinstance(configuration, Configuration):
            configuration = configuration_of(0, configuration)
        self.rules, self.seed, self.delay_ms, self.watch = rules, seed, delay_ms, watch
        self.now_ms = 0
        self.wires: list[Wire] = []
        self.cut: set[tuple[str, str]] = set()
        self.starts = {voter.name: configuration for voter in configuration.voters}
        self.starts.update(spares or {})
        self.hosts: dict[str, Host] = {}
        for name in sorted(self.starts):
            self.hosts[name] = Host(name, self._replica(name, []))
        for name in self.hosts:
            self._begin(name)

    def __getitem__(self, name: str) -> RaftReplica:
        return self.hosts[name].replica

    def _replica(self, name: str, disk: list[bytes]) -> RaftReplica:
        start = self.starts[name]
        stored = recover(start, disk) if disk else first_start(start)
        random = Random(f"{self.seed}/{name}")
        return RaftReplica(name, stored, self.rules, random, framing(name), self.starts)

    def _begin(self, name: str) -> None:
        host = self.hosts[name]
        host.queue.extend(host.replica.start(self.now_ms))
        self._drain(name)

    # Events

    def step(self, name: str, event: Event) -> None:
        """Process one event on a replica, and execute the effects that are not blocked."""
        host = self.hosts[name]
        if host.up:
            host.queue.extend(host.replica.step(event, self.now_ms))
            self.after_step(name)
            self._drain(name)

    def after_step(self, name: str) -> None:
        """Hook for subclasses to inspect a replica before its effects are executed."""

    def _drain(self, name: str) -> None:
        host = self.hosts[name]
        while host.queue and not (host.held and isinstance(host.queue[0], Persist)):
            self._do(host, host.queue.popleft())

    def _do(self, host: Host, effect: Effect) -> None:
        self.watch(host.name, effect)
        match effect:
            case Persist(records, token):
                host.disk.extend(records)
                host.queue.extend(host.replica.step(Persisted(token), self.now_ms))
                self.after_step(host.name)
            case Send(peer, data):
                if (host.name, peer) not in self.cut:
                    due_ms = self.now_ms + self.delay_ms(host.name, peer)
                    self.wires.append(Wire(due_ms, host.name, peer, data))
            case SetTimer(timer, delay_ms):
                host.timers[timer] = self.now_ms + delay_ms
            case CancelTimer(timer):
                host.timers.pop(timer, None)
            case Decide() | Restore() | ReadReady() | Refused() | Suspect():
                host.told.append(effect)

    def save(self, name: str, count: int = 1) -> None:
        """Complete this many `Persist` effects on a stalled disk."""
        host = self.hosts[name]
        for _ in range(count):
            if host.queue:
                self._do(host, host.queue.popleft())
                self._drain(name)

    def crash(self, name: str, torn: int = 0) -> None:
        """Crash a host, keeping its disk and the first `torn` records that were being written."""
        host = self.hosts[name]
        waiting = [
            record
            for effect in host.queue
            if isinstance(effect, Persist)
            for record in effect.records
        ]
        host.disk.extend(waiting[:torn])
        host.up = host.held = False
        host.queue.clear()
        host.timers.clear()

    def restart(self, name: str) -> None:
        host = self.hosts[name]
        host.up, host.replica = True, self._replica(name, host.disk)
        self._begin(name)

    # Links

    def deliver(self, wire: Wire) -> None:
        self.wires.remove(wire)
        if (wire.sender, wire.receiver) not in self.cut:
            self.step(wire.receiver, Received(wire.sender, wire.data))

    def deliver_all(self, keep: Callable[[Wire], bool] = lambda _wire: True) -> None:
        """Deliver matching messages in order, including newly sent ones, until none remain."""
        for _ in range(10_000):
            next_wire = next((wire for wire in self.wires if keep(wire)), None)
            if next_wire is None:
                return
            self.deliver(next_wire)
        raise AssertionError("messages without end")

    def part(self, *sides: str) -> None:
        """Partition the network. Each side is a string of space-separated names."""
        groups = [side.split() for side in sides]
        self.cut = {
            (sender, receiver)
            for side in groups
            for sender in side
            for far in groups
            if far is not side
            for receiver in far
        }

    # Time

    def fire(self, name: str, timer: str = "election") -> None:
        """Advance time until a replica's timer expires, following any extended deadline."""
        host = self.hosts[name]
        for _ in range(3):
            self.now_ms = max(self.now_ms, host.timers[timer])
            waits = timer == "election" and host.replica.elections.deadline_ms > self.now_ms
            self.step(name, TimerFired(timer))
            if not waits:
                return
        raise AssertionError("a timer that never runs out")

    def elect(self, name: str) -> None:
        """Elect a replica as leader of all replicas that it can reach."""
        self.fire(name)
        self.deliver_all()
        assert self[name].role is Role.LEADER

    def run(self, until_ms: int, stop: Callable[[], bool] = lambda: False) -> None:
        """Deliver messages and fire timers in chronological order."""
        while not stop():
            wire = min(self.wires, key=lambda pending: pending.due_ms, default=None)
            timer_ms, name, timer = min(
                (
                    (due_ms, name, timer)
                    for name, host in self.hosts.items()
                    if host.up
                    for timer, due_ms in host.timers.items()
                ),
                default=(until_ms + 1, "", ""),
            )
            due_ms = timer_ms if wire is None else min(timer_ms, wire.due_ms)
            if due_ms > until_ms:
                break
            self.now_ms = max(self.now_ms, due_ms)
            if wire is not None and wire.due_ms <= timer_ms:
                self.deliver(wire)
            else:
                del self.hosts[name].timers[timer]
                self.step(name, TimerFired(timer))
        self.now_ms = max(self.now_ms, until_ms) if not stop() else self.now_ms

    def leaders(self) -> list[str]:
        return [n for n, h in self.hosts.items() if h.up and h.replica.role is Role.LEADER]
