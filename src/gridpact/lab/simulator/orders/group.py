"""Transition system of a replica group: global states, enabled events and successors."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from gridpact.consensus.protocol import ConsensusProtocol
from gridpact.consensus.state_machine import Event, Propose, Received, TimerFired
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders.steps import STOPPED, Step, Steps

Timers = tuple[tuple[str, int], ...]
"""Running timers as (name, remaining time units), sorted by name."""
TIME = -1
"""Pseudo-event for the passing of time."""
FOREVER = 1 << 30
"""A number of time units that exceeds every timer."""


class Moment(NamedTuple):
    """Global state of a group between two events."""

    replicas: tuple[int, ...]
    """State number of each replica."""
    timers: tuple[Timers, ...]
    """Running timers of each replica."""
    late: tuple[int, ...]
    """Sorted pending events that must happen before time advances."""
    under_way: tuple[int, ...]
    """All other pending events, sorted."""


class Group:
    """Replicas whose messages and timeouts may interleave arbitrarily.

    For synchronous protocols, time is counted in integer units. A message arrives in the unit in
    which it was sent or in the next, so it takes less than two units. A timer of five units takes
    more than four, regardless of the order of events within a unit.

    Args:
        names: replica names, by index.
        equivocator: name of the Byzantine replica, which runs as twins if its name occurs twice;
            empty if there is none.
        unit_ms: length of a time unit.
        in_time: whether time is modelled. If not, messages may be delayed without bound and a
            running timer may fire at any time.
        cut: (sender, receiver) indices of the links that drop all messages.
    """

    def __init__(
        self,
        protocol: ConsensusProtocol,
        names: Sequence[str],
        equivocator: str,
        unit_ms: int,
        *,
        in_time: bool,
        cut: Collection[tuple[int, int]] = (),
    ) -> None:
        self.steps, self.in_time = Steps(protocol, names, equivocator, unit_ms, cut), in_time
        self.unit_ms = unit_ms
        self._labels = [name + "'" * names[:index].count(name) for index, name in enumerate(names)]
        """Display names; the twin of `a` is `a'`."""
        self.honest = [index for index, name in enumerate(names) if name != equivocator]

    def start(self) -> Moment:
        """Start all replicas."""
        indices = range(len(self.steps.names))
        moment = Moment((-1,) * len(indices), ((),) * len(indices), (), ())
        for index in indices:
            moment = self._apply_step(moment, index, self.steps.start(index))
        return moment

    def possible(self, moment: Moment) -> list[int]:
        """Return the enabled events."""
        enabled = list(dict.fromkeys((*moment.late, *moment.under_way)))
        for index, running in enumerate(moment.timers):
            enabled += [
                self.steps.number(index, TimerFired(name))
                for name, left in running
                if left == 0 or not self.in_time
            ]
        for index, number in enumerate(moment.replicas):
            if self.steps.states[number].is_ready:
                enabled.append(self.proposal(moment, index, b"block"))
        return enabled

    def may_wait(self, moment: Moment) -> bool:
        """Return whether time is modelled and may advance before the next event."""
        is_due = any(left == 0 for running in moment.timers for _, left in running)
        return self.in_time and not moment.late and not is_due

    def proposal(self, moment: Moment, index: int, word: bytes) -> int:
        """Return the event that proposes a block starting with `word`.

        The payload is unique to the replica, its term and its height.
        """
        state = self.steps.states[moment.replicas[index]]
        payload = b"%b %d.%d.%d" % (word, index, state.term, len(state.decided))
        return self.steps.number(index, Propose(1, payload))

    def after(self, moment: Moment, event: int) -> Moment:
        """Return the state after an event.

        Raises:
            Violation: replicas committed different blocks, or `ReplicaHost.step` found a violation.
        """
        replicas, timers, late, under_way = moment
        if event in late:
            late = _without(late, event)
        elif event in under_way:
            under_way = _without(under_way, event)
        index = self.steps.events[event][0]
        step = self.steps.step(replicas[index], (event,))
        return self._apply_step(Moment(replicas, timers, late, under_way), index, step)

    def give(self, moment: Moment, index: int, event: Event) -> Moment:
        """Return the state after a host delivers an event to its replica; see `after`."""
        return self.after(moment, self.steps.number(index, event))

    def after_all(self, moment: Moment, inputs: Mapping[int, int]) -> Moment:
        """Return the state after all events that are due in this time unit; see `after`.

        Args:
            moment: a state whose late events and expired timers are processed.
            inputs: an additional host event per replica index.
        """
        at: list[list[int]] = [[] for _ in moment.replicas]
        for event in moment.late:
            at[self.steps.events[event][0]].append(event)
        for index, running in enumerate(moment.timers):
            at[index] += [
                self.steps.number(index, TimerFired(name)) for name, left in running if left == 0
            ]
        for index, event in inputs.items():
            at[index].append(event)
        moment = Moment(moment.replicas, moment.timers, (), moment.under_way)
        for index, events in enumerate(at):
            if events:
                step = self.steps.step(moment.replicas[index], tuple(events))
                moment = self._apply_step(moment, index, step)
        return moment

    def pause(self, moment: Moment) -> int:
        """Return the number of time units until the next event may be due."""
        if moment.under_way:
            return 1
        return min((left for running in moment.timers for _, left in running), default=FOREVER)

    def later(self, moment: Moment, units: int) -> Moment:
        """Return the state after `units` without events; `moment` must have no late events."""
        running = tuple(
            tuple((name, left - units) for name, left in timers) for timers in moment.timers
        )
        return Moment(moment.replicas, running, moment.under_way, ())

    def without_messages(self, moment: Moment) -> Moment:
        """Return the state after all messages in flight are lost."""
        events = self.steps.events
        late, under_way = (
            tuple(event for event in pending if not isinstance(events[event][1], Received))
            for pending in (moment.late, moment.under_way)
        )
        return Moment(moment.replicas, moment.timers, late, under_way)

    def stop(self, moment: Moment, index: int) -> Moment:
        """Return the state after a replica has crashed."""
        replicas, timers, late, under_way = moment
        dead = self.steps.stop(replicas[index])
        return Moment(_put(replicas, index, dead), _put(timers, index, ()), late, under_way)

    def restart(self, moment: Moment, index: int) -> Moment:
        """Return the state after a replica has restarted from its durable records."""
        records = self.steps.states[moment.replicas[index]].records
        timers = _put(moment.timers, index, ())
        return self._apply_step(
            moment._replace(timers=timers), index, self.steps.start(index, records)
        )

    def describe(self, event: int) -> str:
        """Return a human-readable description of an event."""
        if event == TIME:
            return "time passes"
        index, happens = self.steps.events[event]
        name = self._labels[index]
        if isinstance(happens, Received):
            message = self.steps.members.message(happens.data)
            numbers = [
                f"{field} {value}"
                for field in message.__struct_fields__
                if isinstance(value := getattr(message, field), int)
            ]
            return (
                f"{name} receives from {happens.peer}: {type(message).__name__} "
                f"{', '.join(numbers)}"
            )
        if isinstance(happens, TimerFired):
            return f"{name}: its timer {happens.timer} fires"
        if isinstance(happens, Propose):
            return f"{name} proposes {happens.payload.decode()!r}"
        return f"{name}: its application returns a validation result"

    def _apply_step(self, moment: Moment, index: int, step: Step) -> Moment:
        """Return the state after a step of one replica."""
        replicas, timers, late, under_way = moment
        if step.timers:
            timers = _put(timers, index, _update_timers(timers[index], step.timers))
        if step.caused:
            under_way = tuple(sorted(under_way + step.caused))
        if step.state != replicas[index]:
            replicas = _put(replicas, index, step.state)
            self._compare(replicas, index)
        return Moment(replicas, timers, late, under_way)

    def _compare(self, replicas: tuple[int, ...], index: int) -> None:
        """Check that a replica's decisions agree with all others on their common prefix."""
        states, names = self.steps.states, self._labels
        own = states[replicas[index]].decided
        for other, number in enumerate(replicas):
            theirs = states[number].decided if number >= 0 else ()
            if theirs[: len(own)] == own[: len(theirs)]:
                continue
            first, second = next(
                pair for pair in zip(own, theirs, strict=False) if pair[0] != pair[1]
            )
            raise Violation(
                "state machine agreement",
                f"{names[index]} committed {first[1]!r} at height {first[0]}, but {names[other]} "
                f"committed {second[1]!r} at height {second[0]}",
            )


def _put[Item](items: tuple[Item, ...], index: int, item: Item) -> tuple[Item, ...]:
    return (*items[:index], item, *items[index + 1 :])


def _without(events: tuple[int, ...], event: int) -> tuple[int, ...]:
    index = events.index(event)
    return events[:index] + events[index + 1 :]


def _update_timers(running: Timers, changes: Sequence[tuple[str, int]]) -> Timers:
    left = dict(running) | dict(changes)
    return tuple(sorted((name, units) for name, units in left.items() if units != STOPPED))
