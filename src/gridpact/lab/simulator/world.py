"""Discrete-event simulation of hosts with their clocks, disks and links.

Time is in integer microseconds, all randomness comes from one seeded generator, and replicas
exchange only bytes, so the same seed gives the same run. The world knows no protocol invariants;
the protocol's `DecisionChecker` observes it and raises violations.
"""

from collections.abc import Callable, Iterator, Sequence
from hashlib import sha256
from heapq import heappop, heappush
from itertools import islice
from random import Random
from typing import Any, Protocol

from gridpact.consensus.state_machine import (
    CancelTimer,
    Compact,
    Decide,
    Effect,
    Event,
    Judge,
    Judged,
    Persist,
    Persisted,
    ReadReady,
    Received,
    Refused,
    Replica,
    Restore,
    Send,
    SetTimer,
    TimerFired,
)
from gridpact.core.units import INT64_MAX
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.network import Link, NetworkPlan

ARRIVES, TIMER, SYNCED, CALL = range(4)
STEPS_MAX = 500_000
"""Event limit of a run, 100 times the usual need; exceeding it indicates a message storm."""
QUEUE_MAX = 50_000
"""Maximum number of effects queued behind one disk write."""


class Clients(Protocol):
    """Receiver of the hosts' responses."""

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Note that a host has executed a decision."""

    def on_read_ready(self, host: Host, effect: ReadReady) -> None:
        """Note that a host may serve a read."""

    def on_refuse(self, host: Host, effect: Refused) -> None:
        """Note that a host cannot serve a request."""


class World:
    """All hosts and the queue of future events.

    Args:
        names: host names; a repeated name denotes twins with one identity.
    """

    def __init__(
        self,
        names: Sequence[str],
        make: Callable[[Host, Random], Replica],
        network: NetworkPlan,
        random: Random,
        *,
        disk_us: int = 500,
        ppm: Sequence[int] = (),
    ) -> None:
        self.now_us = 0
        self.random = random
        self.messages = self.steps = 0
        self.hosts = [
            Host(name, index, ppm[index] if ppm else 0) for index, name in enumerate(names)
        ]
        self.by_name = {
            name: [host for host in self.hosts if host.name == name]
            for name in dict.fromkeys(names)
        }
        for host in self.hosts:
            host.links = [
                Link(network.tables[host.index][other.index], ordered=network.ordered)
                for other in self.hosts
            ]
            for other, link in zip(self.hosts, host.links, strict=True):
                if other is not host:
                    host.routes.setdefault(other.name, []).append((other, link))
        self.checker: DecisionChecker | None = None
        self.clients: Clients | None = None
        self.sent: Callable[[int, str, str, bytes], None] | None = None
        """Called with each message: time in microseconds, sender, receiver, bytes."""
        self.executed: Callable[[Host, Decide], None] | None = None
        """Called with each decision that a host has executed."""
        self.validate: Callable[[Host, bytes], bytes | None] = lambda _, data: sha256(data).digest()
        """Returns the application's digest of a proposal: empty to reject it, or None to model an
        application that waits forever for missing blocks.
        """
        self.accuracy: Callable[[Host], tuple[tuple[str, int], ...]] = lambda _: ()
        """Returns the validators' carbon accuracy in a host's application; see `Judged`."""
        self.validation_us = 0
        """Time that the application takes to validate a proposal."""
        self.wanted: tuple[tuple[str, int], ...] = ()
        """Requested voters as (member, weight), sorted by name; empty if no change is requested."""
        self.compact_every = 0
        """Decisions between two snapshots of a host; 0 for none."""
        self.idle_until_us = -1
        """Time until which the clients send no requests."""
        self._make = make
        self._disk_us = disk_us
        self._heap: list[tuple[int, int, int, Any, Any, Any]] = []
        self._sequence = 0

    # Time

    def run(self, until_us: int) -> None:
        """Process all events up to and including `until_us`."""
        heap = self._heap
        while heap and heap[0][0] <= until_us:
            at_us, _, kind, host, first, second = heappop(heap)
            self.now_us = at_us
            if self.steps > STEPS_MAX:
                raise Violation(
                    "bounded messages",
                    f"the event limit was exceeded, with {self.messages} messages in the first "
                    f"{at_us // 1000} ms",
                )
            if kind == CALL:
                host(first)
            elif not host.alive:
                continue
            elif host.paused_until_us > at_us:
                self._push(host.paused_until_us, kind, host, first, second)
            elif kind == ARRIVES:
                self.step(host, Received(first, second))
            elif kind == TIMER:
                if host.timers.get(first) == second:
                    del host.timers[first]
                    self.step(host, TimerFired(first))
            elif first is host.replica:
                self._finish_write(host)
        self.now_us = until_us

    @property
    def next_event_us(self) -> int:
        """The time of the next event, or the largest 64-bit integer if there is none."""
        return self._heap[0][0] if self._heap else INT64_MAX

    def at(self, at_us: int, call: Callable[[Any], None], argument: object = None) -> None:
        """Schedule `call(argument)` for the given time."""
        self._push(max(at_us, self.now_us), CALL, call, argument, None)

    def _push(self, at_us: int, kind: int, host: object, first: object, second: object) -> None:
        self._sequence += 1
        heappush(self._heap, (at_us, self._sequence, kind, host, first, second))

    def clock_ms(self, host: Host) -> int:
        """Return the reading of a host's clock, including its offset and drift."""
        now_us = self.now_us
        return (host.offset_us + now_us + now_us * host.ppm // 1_000_000) // 1000

    def leader(self) -> Host | None:
        """Return the running host that leads the highest term, if any."""
        latest = None
        for host in self.up():
            replica = host.replica
            if replica.leader == host.name and (not latest or replica.term > latest.replica.term):
                latest = host
        return latest

    def up(self) -> Iterator[Host]:
        """Return the hosts that are up, paused ones included."""
        return (host for host in self.hosts if host.alive)

    # Replicas

    def start(self, host: Host) -> None:
        """Start or restart a host."""
        if host.alive:
            return
        host.alive = True
        host.count = host.height = 0
        host.replica = self._make(host, Random(self.random.getrandbits(64)))
        if self.checker:
            self.checker.on_start(host)
        self._apply_effects(host, host.replica.start(self.clock_ms(host)))

    def crash(self, host: Host, kept_permille: int = 0) -> None:
        """Cut a host's power; `kept_permille` of the write in progress reaches the disk."""
        host.alive = False
        host.trap = ""
        host.disk.crash(kept_permille)
        host.token = 0
        host.replica = None
        host.effects.clear()
        host.timers.clear()
        host.pending.clear()
        host.paused_until_us = 0

    def step(self, host: Host, event: Event) -> None:
        """Deliver an event to a running host."""
        self.steps += 1
        effects = host.replica.step(event, self.clock_ms(host))
        if self.checker:
            self.checker.on_step(host)
        if host.trap:
            self._trigger_trap(host, effects)
        if effects and host.alive:
            self._apply_effects(host, effects)

    def _apply_effects(self, host: Host, effects: list[Effect]) -> None:
        """Apply effects in order; a `Persist` delays all later ones, even those of later steps."""
        if self.checker:
            for effect in effects:
                if type(effect) is Persist:
                    self.checker.on_write(host, effect)
        busy = host.token
        if busy:
            host.effects.extend(effects)
            if len(host.effects) > QUEUE_MAX:
                raise Violation(
                    "bounded queues",
                    f"{host.name} has {len(host.effects)} effects queued behind one disk write",
                )
            return
        for index, effect in enumerate(effects):
            if type(effect) is Send:  # Fast path: a send never crashes the host or starts a write.
                self._send(host, effect.peer, effect.data)
                continue
            self._apply_effect(host, effect)
            if host.token:
                host.effects.extend(islice(effects, index + 1, None))
                return
            if not host.alive:
                return

    def _finish_write(self, host: Host) -> None:
        """Finish a write, apply the effects queued behind it, then notify the replica."""
        token = host.token
        if host.trap == "durable":
            self.crash(host, 1000)
            return
        host.disk.finish()
        host.token = 0
        if self.checker:
            self.checker.on_sync(host)
        effects = host.effects
        while effects and not host.token:
            effect = effects.popleft()
            if type(effect) is Send:
                self._send(host, effect.peer, effect.data)
            else:
                self._apply_effect(host, effect)
        if host.alive:
            self.step(host, Persisted(token))

    def _apply_effect(self, host: Host, effect: Effect) -> None:
        """Apply an effect other than a `Send`."""
        if isinstance(effect, Decide):
            self._decide(host, effect)
        elif isinstance(effect, Persist):
            self._persist(host, effect)
        elif isinstance(effect, SetTimer):
            self._set_timer(host, effect)
        elif isinstance(effect, CancelTimer):
            host.timers.pop(effect.timer, None)
        elif isinstance(effect, Restore):
            if self.checker:
                self.checker.on_restore(host, effect)
        elif isinstance(effect, Judge):
            at_us = self.now_us + self.validation_us
            self.at(at_us, self._validate_proposal, (host, host.replica, effect))
        elif self.clients and isinstance(effect, ReadReady):
            self.clients.on_read_ready(host, effect)
        elif self.clients and isinstance(effect, Refused):
            self.clients.on_refuse(host, effect)

    def _set_timer(self, host: Host, effect: SetTimer) -> None:
        """Start a timer, which fires early where the clock runs fast."""
        delay_us = effect.delay_ms * 1000
        if host.ppm:
            delay_us = delay_us * 1_000_000 // (1_000_000 + host.ppm)
        sequence = self._sequence + 1
        host.timers[effect.timer] = sequence
        self._push(self.now_us + delay_us, TIMER, host, effect.timer, sequence)

    def _persist(self, host: Host, effect: Persist) -> None:
        if host.trap == "write":
            self.crash(host, 0)
            return
        host.disk.writing = effect.records
        host.token = effect.token
        if host.trap == "torn":
            self.crash(host, self.random.randint(1, 999))
            return
        delay_us = int(self._disk_us * (0.5 + self.random.random())) * host.disk.slowdown
        self._push(self.now_us + delay_us, SYNCED, host, host.replica, None)

    def _decide(self, host: Host, effect: Decide) -> None:
        if self.checker:
            self.checker.on_decide(host, effect)
        else:
            host.count += 1
            host.height = effect.height
        if self.executed:
            self.executed(host, effect)
        if self.clients:
            self.clients.on_decide(host, effect)
        if self.compact_every and self.checker and host.count % self.compact_every == 0:
            self.at(self.now_us, self.compact, host)

    def _validate_proposal(self, asked: tuple[Host, object, Judge]) -> None:
        host, replica, question = asked
        subject = self.validate(host, question.payload)
        if host.replica is replica and subject is not None:
            accuracy = () if question.payload else self.accuracy(host)
            self.step(host, Judged(question.token, subject, accuracy))

    def compact(self, host: Host) -> None:
        """Give a host's replica a snapshot of the executed decisions."""
        if host.alive and host.count and self.checker and host.paused_until_us <= self.now_us:
            self.step(host, Compact(host.height, self.checker.snapshot(host)))

    def _trigger_trap(self, host: Host, effects: list[Effect]) -> None:
        """Crash in the middle of a step if the host's armed crash point is reached."""
        if host.trap == "elected":
            if host.replica.leader == host.name:
                self.crash(host)
            return
        traps: dict[str, type[Send | Decide]] = {"sent": Send, "decided": Decide}
        kind = traps.get(host.trap)
        for index, effect in enumerate(effects):
            if kind is not None and isinstance(effect, kind):
                # The crash follows the first send, but precedes the first decision.
                end = index + 1 if kind is Send else index
                self._apply_effects(host, effects[:end])
                if host.alive:
                    self.crash(host, self.random.randint(0, 1000))
                return

    # Links

    def _send(self, host: Host, peer: str, data: bytes) -> None:
        self.messages += 1
        if self.sent:
            self.sent(self.now_us, host.name, peer, data)
        for target, link in host.routes.get(peer, ()):
            if link.held is not None and not link.cut:
                link.held.append(data)
                continue
            for at_us in link.arrivals(self.now_us, self.random):
                self._sequence += 1
                heappush(self._heap, (at_us, self._sequence, ARRIVES, target, host.name, data))

    def release(self, sender: Host, receiver: Host) -> None:
        """Unclog a link and send its buffered messages."""
        link = sender.links[receiver.index]
        buffered, link.held = link.held, None
        for data in buffered or ():
            at_us = link.arrival(self.now_us, self.random)
            self._push(at_us, ARRIVES, receiver, sender.name, data)
