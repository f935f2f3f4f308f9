"""Memoized steps of individual replicas.

A replica's step depends only on its own state and the event. One computed step therefore serves
every group state that contains this replica state.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from gridpact.consensus.protocol import ConsensusProtocol
from gridpact.consensus.state_machine import CancelTimer, Event, Received, SetTimer, TimerFired
from gridpact.lab.simulator.orders.host import Members, ReplicaHost

STOPPED = -1
"""Marks a cancelled timer instead of a duration."""
LIVE_MAX = 1_000
"""Maximum number of cached live replicas; others are rebuilt by replaying their events."""


class Step(NamedTuple):
    """The result of an event at one replica."""

    state: int
    """Index of the replica's state after the event."""
    caused: tuple[int, ...] = ()
    """Numbers of the resulting events: message deliveries and validation results."""
    timers: tuple[tuple[str, int], ...] = ()
    """Timer changes in order, each with its duration in units or `STOPPED`."""


@dataclass(frozen=True, slots=True)
class State:
    """One replica between two events."""

    index: int
    begun: tuple[bytes, ...]
    """Durable records from which the replica was started."""
    events: tuple[Event, ...]
    """Events since the start, from which the replica can be rebuilt."""
    records: tuple[bytes, ...]
    """Durable records."""
    decided: tuple[tuple[int, bytes], ...]
    """(height, payload), in order."""
    term: int
    is_ready: bool
    """Whether the replica is the leader and may propose a block."""
    is_up: bool = True


class Steps:
    """All known replica states of a group, and the transitions between them.

    The arguments are those of `Group`.
    """

    def __init__(
        self,
        protocol: ConsensusProtocol,
        names: Sequence[str],
        equivocator: str,
        unit_ms: int,
        cut: Collection[tuple[int, int]],
    ) -> None:
        self.names, self._unit_ms, self._cut = names, unit_ms, cut
        self.states: list[State] = []
        self.events: list[tuple[int, Event]] = []
        """(index, event) by number."""
        self.members = Members(protocol, names, equivocator)
        self._numbers: dict[tuple[int, Event], int] = {}
        self._known: dict[tuple[int, bytes], int] = {}
        self._steps: dict[tuple[int, tuple[int, ...]], Step] = {}
        self._dead: dict[int, int] = {}
        """Maps a state number to that of the same replica after a crash."""
        self._live: dict[int, ReplicaHost] = {}
        """Live replicas, keyed by the number of their current state."""

    def __len__(self) -> int:
        return len(self._steps)

    def number(self, index: int, event: Event) -> int:
        """Return the id of an event at a replica, assigning a new id on first use."""
        key = (index, event)
        if key not in self._numbers:
            self._numbers[key] = len(self.events)
            self.events.append(key)
        return self._numbers[key]

    def start(self, index: int, records: tuple[bytes, ...] = ()) -> Step:
        """Start a replica from its durable records."""
        host = ReplicaHost(self.names[index], self.members, records)
        host.start()
        return self._record_step(host, index, records, ())

    def stop(self, number: int) -> int:
        """Return the id of the state that a replica in state `number` has after a crash."""
        if number not in self._dead:
            self._dead[number] = len(self.states)
            self.states.append(replace(self.states[number], is_ready=False, is_up=False))
        return self._dead[number]

    def step(self, number: int, events: tuple[int, ...]) -> Step:
        """Return the result of delivering `events` in order to a replica in state `number`.

        Raises:
            Violation: `ReplicaHost.step` found a violation.
        """
        result = self._steps.get((number, events))
        if result is None:
            if not self.states[number].is_up:
                return Step(number)
            result = self._steps[number, events] = self._compute_step(number, events)
        return result

    def _compute_step(self, number: int, events: tuple[int, ...]) -> Step:
        state = self.states[number]
        host = self._live.pop(number, None) or self._rebuild(state)
        happened = []
        for event in (self.events[event_number][1] for event_number in events):
            if isinstance(event, TimerFired):
                if any(event.timer == changed.timer for changed in host.timers):
                    continue  # An earlier event has cancelled or reset the timer.
                host.timers.append(CancelTimer(event.timer))
            host.step(event)
            happened.append(event)
        return self._record_step(host, state.index, state.begun, (*state.events, *happened))

    def _rebuild(self, state: State) -> ReplicaHost:
        """Rebuild a replica in a state for which no live replica is cached.

        Replaying its events takes 0.4 ms for 20 events on PBFT. A deep copy takes half as long, but
        would share any state that a protocol keeps in closures.
        """
        host = ReplicaHost(self.names[state.index], self.members, state.begun)
        host.start()
        for event in state.events:
            host.step(event)
        host.clear_outputs()
        return host

    def _record_step(
        self, host: ReplicaHost, index: int, begun: tuple[bytes, ...], events: tuple[Event, ...]
    ) -> Step:
        """Record a replica's new state and outputs as a step."""
        key = (index, host.memory())
        if key not in self._known:
            self._known[key] = len(self.states)
            leadership = self.members.protocol.view(host.replica).leadership()
            state = State(
                index,
                begun,
                events,
                tuple(host.records),
                tuple(host.decided),
                leadership.term,
                leadership.ready,
            )
            self.states.append(state)
        number = self._known[key]
        caused = [
            self.number(other, Received(host.name, send.data))
            for send in host.sent
            for other, name in enumerate(self.names)
            if name == send.peer and (index, other) not in self._cut
        ]
        caused += [self.number(index, answer) for answer in host.judged]
        timers = [
            (
                change.timer,
                -(-change.delay_ms // self._unit_ms) if isinstance(change, SetTimer) else STOPPED,
            )
            for change in host.timers
        ]
        host.clear_outputs()
        self._live[number] = host
        if len(self._live) > LIVE_MAX:
            del self._live[next(iter(self._live))]
        return Step(number, tuple(caused), tuple(timers))
