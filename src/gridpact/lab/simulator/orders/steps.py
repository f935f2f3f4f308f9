"""Steps of the replicas of a group, each computed once.

What a replica does next depends on its own state and on the event, not on the rest of its group. So
one computed step serves all states of the group that have this replica in this state.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from gridpact.consensus.protocol import ConsensusProtocol
from gridpact.consensus.state_machine import CancelTimer, Event, Received, SetTimer, TimerFired
from gridpact.lab.simulator.orders.host import Hosted, Members

STOPPED = -1
"""In place of a timer's time."""
LIVE_MAX = 1_000
"""Replicas that are kept to go on from; others are made again from their events."""


class Step(NamedTuple):
    """The result of an event at one replica."""

    state: int
    """Number of the replica's state after it."""
    caused: tuple[int, ...] = ()
    """Numbers of events that follow: messages at others, answers of the own application."""
    timers: tuple[tuple[str, int], ...] = ()
    """Timers that it sets, with their time in units, or stops, with `STOPPED`; in order."""


@dataclass(frozen=True, slots=True)
class State:
    """One replica between two events."""

    place: int
    begun: tuple[bytes, ...]
    """Records that it was started with."""
    events: tuple[Event, ...]
    """Events since the start; with them the replica can be made again."""
    records: tuple[bytes, ...]
    """Durable records."""
    decided: tuple[tuple[int, bytes], ...]
    """(height, payload), in order."""
    term: int
    is_ready: bool
    """Whether it leads and may propose a block."""
    is_up: bool = True


class Steps:
    """All states that the replicas of a group were in, and what led from one to the next.

    The arguments are those of `Group`.
    """

    def __init__(
        self,
        protocol: ConsensusProtocol,
        names: Sequence[str],
        liar: str,
        unit_ms: int,
        cut: Collection[tuple[int, int]],
    ) -> None:
        self.names, self._unit_ms, self._cut = names, unit_ms, cut
        self.states: list[State] = []
        self.events: list[tuple[int, Event]] = []
        """(place, event) by number."""
        self.members = Members(protocol, names, liar)
        self._numbers: dict[tuple[int, Event], int] = {}
        self._known: dict[tuple[int, bytes], int] = {}
        self._steps: dict[tuple[int, tuple[int, ...]], Step] = {}
        self._dead: dict[int, int] = {}
        """By the number of a state: that of the same replica without its process."""
        self._live: dict[int, Hosted] = {}
        """Replicas by the number of the state that they are in."""

    def __len__(self) -> int:
        return len(self._steps)

    def number(self, place: int, event: Event) -> int:
        """Return the number of an event at a replica."""
        key = (place, event)
        if key not in self._numbers:
            self._numbers[key] = len(self.events)
            self.events.append(key)
        return self._numbers[key]

    def start(self, place: int, records: tuple[bytes, ...] = ()) -> Step:
        """Start a replica with what is durable."""
        hosted = Hosted(self.names[place], self.members, records)
        hosted.start()
        return self._taken(hosted, place, records, ())

    def stop(self, number: int) -> int:
        """Return the state of a replica whose process has died in this one."""
        if number not in self._dead:
            self._dead[number] = len(self.states)
            self.states.append(replace(self.states[number], is_ready=False, is_up=False))
        return self._dead[number]

    def step(self, number: int, events: tuple[int, ...]) -> Step:
        """Return what events, one after the other, do to the replica in this state.

        Raises:
            Violation: see `Hosted.step`.
        """
        found = self._steps.get((number, events))
        if found is None:
            if not self.states[number].is_up:
                return Step(number)
            found = self._steps[number, events] = self._computed(number, events)
        return found

    def _computed(self, number: int, events: tuple[int, ...]) -> Step:
        state = self.states[number]
        hosted = self._live.pop(number, None) or self._again(state)
        happened = []
        for event in (self.events[each][1] for each in events):
            if isinstance(event, TimerFired):
                if any(event.timer == changed.timer for changed in hosted.timers):
                    continue  # an event before it has stopped the timer, or set it again
                hosted.timers.append(CancelTimer(event.timer))
            hosted.step(event)
            happened.append(event)
        return self._taken(hosted, state.place, state.begun, (*state.events, *happened))

    def _again(self, state: State) -> Hosted:
        """Make a replica that is in a state which another one has left.

        Its events are played again: 0.4 ms for 20 of them on PBFT. A deep copy takes half of that,
        and would share whatever a protocol keeps in closures.
        """
        hosted = Hosted(self.names[state.place], self.members, state.begun)
        hosted.start()
        for event in state.events:
            hosted.step(event)
        hosted.forget()
        return hosted

    def _taken(
        self, hosted: Hosted, place: int, begun: tuple[bytes, ...], events: tuple[Event, ...]
    ) -> Step:
        """Note what a replica has done, and in which state it is now."""
        key = (place, hosted.memory())
        if key not in self._known:
            self._known[key] = len(self.states)
            leadership = self.members.protocol.view(hosted.replica).leadership()
            state = State(
                place,
                begun,
                events,
                tuple(hosted.records),
                tuple(hosted.decided),
                leadership.term,
                leadership.ready,
            )
            self.states.append(state)
        number = self._known[key]
        caused = [
            self.number(other, Received(hosted.name, send.data))
            for send in hosted.sent
            for other, name in enumerate(self.names)
            if name == send.peer and (place, other) not in self._cut
        ]
        caused += [self.number(place, answer) for answer in hosted.judged]
        timers = [
            (one.timer, -(-one.delay_ms // self._unit_ms) if isinstance(one, SetTimer) else STOPPED)
            for one in hosted.timers
        ]
        hosted.forget()
        self._live[number] = hosted
        if len(self._live) > LIVE_MAX:
            del self._live[next(iter(self._live))]
        return Step(number, tuple(caused), tuple(timers))
