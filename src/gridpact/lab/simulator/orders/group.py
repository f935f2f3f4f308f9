"""A group of replicas with all that is under way between them, and what may happen next."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple, TypeVar

from gridpact.consensus.protocol import ConsensusProtocol
from gridpact.consensus.state_machine import Event, Propose, Received, TimerFired
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders.steps import STOPPED, Step, Steps

Item = TypeVar("Item")
Timers = tuple[tuple[str, int], ...]
"""(name, units of time left), by name."""
TIME = -1
"""In place of an event: time goes on."""
FOREVER = 1 << 30
"""More units of time than any timer takes."""


class Moment(NamedTuple):
    """A group between two events."""

    replicas: tuple[int, ...]
    """Number of the state that each is in."""
    timers: tuple[Timers, ...]
    """That run at each."""
    late: tuple[int, ...]
    """Events that happen before time goes on, sorted."""
    under_way: tuple[int, ...]
    """Other events that will happen, sorted."""


class Group:
    """Replicas whose messages and timers come in any order.

    Time is counted in whole units where a protocol relies on it. Then a message arrives in the unit
    in which it was sent or in the next one, so it takes less than two; and a timer of five units
    takes more than four, whatever comes first within a unit.

    Args:
        names: of the replicas, by their place.
        liar: the one that does not follow the protocol, or follows it twice, where its name comes
            twice; empty: nobody.
        unit_ms: of time.
        in_time: whether time counts. Where not, messages take as long as they like, and a timer
            that runs may end at any moment.
        cut: (sender, receiver), by place, of links that carry nothing.
    """

    def __init__(
        self,
        protocol: ConsensusProtocol,
        names: Sequence[str],
        liar: str,
        unit_ms: int,
        *,
        in_time: bool,
        cut: Collection[tuple[int, int]] = (),
    ) -> None:
        self.steps, self.in_time = Steps(protocol, names, liar, unit_ms, cut), in_time
        self.unit_ms = unit_ms
        self._labels = [name + "'" * names[:place].count(name) for place, name in enumerate(names)]
        """Names for people: the second face of `a` is `a'`."""
        self.honest = [place for place, name in enumerate(names) if name != liar]

    def start(self) -> Moment:
        """Start all replicas."""
        places = range(len(self.steps.names))
        moment = Moment((-1,) * len(places), ((),) * len(places), (), ())
        for place in places:
            moment = self._with(moment, place, self.steps.start(place))
        return moment

    def possible(self, moment: Moment) -> list[int]:
        """Return the events that may happen next."""
        found = list(dict.fromkeys((*moment.late, *moment.under_way)))
        for place, running in enumerate(moment.timers):
            found += [
                self.steps.number(place, TimerFired(name))
                for name, left in running
                if left == 0 or not self.in_time
            ]
        for place, number in enumerate(moment.replicas):
            if self.steps.states[number].is_ready:
                found.append(self.proposal(moment, place, b"block"))
        return found

    def may_wait(self, moment: Moment) -> bool:
        """Return whether time may go on before anything happens, in a group where it counts."""
        is_due = any(left == 0 for running in moment.timers for _, left in running)
        return self.in_time and not moment.late and not is_due

    def proposal(self, moment: Moment, place: int, word: bytes) -> int:
        """Return the event with which clients have a block proposed that begins with `word`.

        No two leaders get the same.
        """
        state = self.steps.states[moment.replicas[place]]
        payload = b"%b %d.%d.%d" % (word, place, state.term, len(state.decided))
        return self.steps.number(place, Propose(1, payload))

    def after(self, moment: Moment, event: int) -> Moment:
        """Return the group after an event.

        Raises:
            Violation: replicas have decided different things, or see `Hosted.step`.
        """
        replicas, timers, late, under_way = moment
        if event in late:
            late = _without(late, event)
        elif event in under_way:
            under_way = _without(under_way, event)
        place = self.steps.events[event][0]
        step = self.steps.step(replicas[place], (event,))
        return self._with(Moment(replicas, timers, late, under_way), place, step)

    def give(self, moment: Moment, place: int, event: Event) -> Moment:
        """Return the group after something that a host does; see `after`."""
        return self.after(moment, self.steps.number(place, event))

    def after_all(self, moment: Moment, said: Mapping[int, int]) -> Moment:
        """Return the group after all that happens before time goes on; see `after`.

        Args:
            moment: with late events and timers whose time is over.
            said: an event that the host of a replica adds, by place.
        """
        at: list[list[int]] = [[] for _ in moment.replicas]
        for event in moment.late:
            at[self.steps.events[event][0]].append(event)
        for place, running in enumerate(moment.timers):
            at[place] += [
                self.steps.number(place, TimerFired(name)) for name, left in running if left == 0
            ]
        for place, event in said.items():
            at[place].append(event)
        moment = Moment(moment.replicas, moment.timers, (), moment.under_way)
        for place, events in enumerate(at):
            if events:
                step = self.steps.step(moment.replicas[place], tuple(events))
                moment = self._with(moment, place, step)
        return moment

    def pause(self, moment: Moment) -> int:
        """Return how many units of time pass before the next event may have to happen."""
        if moment.under_way:
            return 1
        return min((left for running in moment.timers for _, left in running), default=FOREVER)

    def later(self, moment: Moment, units: int) -> Moment:
        """Return the group after some time without an event; `moment` has no late ones."""
        running = tuple(
            tuple((name, left - units) for name, left in each) for each in moment.timers
        )
        return Moment(moment.replicas, running, moment.under_way, ())

    def without_messages(self, moment: Moment) -> Moment:
        """Return the group after all messages under way are lost."""
        events = self.steps.events
        late, under_way = (
            tuple(event for event in held if not isinstance(events[event][1], Received))
            for held in (moment.late, moment.under_way)
        )
        return Moment(moment.replicas, moment.timers, late, under_way)

    def stop(self, moment: Moment, place: int) -> Moment:
        """Return the group after the process of a replica has died."""
        replicas, timers, late, under_way = moment
        dead = self.steps.stop(replicas[place])
        return Moment(_put(replicas, place, dead), _put(timers, place, ()), late, under_way)

    def restart(self, moment: Moment, place: int) -> Moment:
        """Return the group after a replica was started from what is durable."""
        records = self.steps.states[moment.replicas[place]].records
        timers = _put(moment.timers, place, ())
        return self._with(moment._replace(timers=timers), place, self.steps.start(place, records))

    def describe(self, event: int) -> str:
        """Return what happens, for people."""
        if event == TIME:
            return "time passes"
        place, happens = self.steps.events[event]
        name = self._labels[place]
        if isinstance(happens, Received):
            message = self.steps.members.message(happens.data)
            numbers = [
                f"{field} {value}"
                for field in message.__struct_fields__
                if isinstance(value := getattr(message, field), int)
            ]
            return (
                f"{name} hears from {happens.peer}: {type(message).__name__} {', '.join(numbers)}"
            )
        if isinstance(happens, TimerFired):
            return f"{name}: its timer {happens.timer} ends"
        if isinstance(happens, Propose):
            return f"{name} proposes {happens.payload.decode()!r}"
        return f"{name}: its application answers"

    def _with(self, moment: Moment, place: int, step: Step) -> Moment:
        """Return the group after a step of one replica."""
        replicas, timers, late, under_way = moment
        if step.timers:
            timers = _put(timers, place, _changed(timers[place], step.timers))
        if step.caused:
            under_way = tuple(sorted(under_way + step.caused))
        if step.state != replicas[place]:
            replicas = _put(replicas, place, step.state)
            self._compare(replicas, place)
        return Moment(replicas, timers, late, under_way)

    def _compare(self, replicas: tuple[int, ...], place: int) -> None:
        """Check that a replica has decided the same as all others, as far as they have."""
        states, names = self.steps.states, self._labels
        own = states[replicas[place]].decided
        for other, number in enumerate(replicas):
            held = states[number].decided if number >= 0 else ()
            if held[: len(own)] == own[: len(held)]:
                continue
            one, two = next(pair for pair in zip(own, held, strict=False) if pair[0] != pair[1])
            raise Violation(
                "state machine agreement",
                f"{names[place]} decides {one[1]!r} at {one[0]}, {names[other]} {two[1]!r} at "
                f"{two[0]}",
            )


def _put(held: tuple[Item, ...], place: int, item: Item) -> tuple[Item, ...]:
    return (*held[:place], item, *held[place + 1 :])


def _without(events: tuple[int, ...], event: int) -> tuple[int, ...]:
    place = events.index(event)
    return events[:place] + events[place + 1 :]


def _changed(running: Timers, changes: Sequence[tuple[str, int]]) -> Timers:
    left = dict(running) | dict(changes)
    return tuple(sorted((name, units) for name, units in left.items() if units != STOPPED))
