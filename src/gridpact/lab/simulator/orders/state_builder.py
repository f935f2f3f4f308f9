"""Arranges a group step by step, up to where all orders are tried."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from gridpact.consensus.state_machine import Event, Propose, Received, TimerFired
from gridpact.lab.simulator.orders.group import Group

PATIENCE = "patience"
"""The timer after which replicas want another leader."""
Choice = Callable[[str, int], bool]
"""Whether a message is meant, by its kind and the place of its receiver."""


def everything(_kind: str, _place: int) -> bool:
    """Choose all messages."""
    return True


class Scene:
    """A group that has started and has nothing more to say, and what happens to it then."""

    def __init__(self, group: Group) -> None:
        self.group, self.moment = group, group.start()
        self.deliver()

    @property
    def others(self) -> range:
        """Places of all but the first replica."""
        return range(1, len(self.moment.replicas))

    def give(self, place: int, event: Event) -> None:
        """Let a host give its replica an event."""
        self.moment = self.group.give(self.moment, place, event)

    def propose(self, place: int, payload: bytes) -> None:
        """Let a replica propose a block."""
        self.give(place, Propose(1, payload))

    def say(self, sender: str, message: object) -> None:
        """Let a message be under way to all others, although no replica has sent it."""
        steps = self.group.steps
        said = [
            steps.number(place, Received(sender, steps.members.frame(sender, name, message)))
            for place, name in enumerate(steps.names)
            if name != sender
        ]
        under_way = tuple(sorted((*self.moment.under_way, *said)))
        self.moment = self.moment._replace(under_way=under_way)

    def stop(self, place: int) -> None:
        """Let the process of a replica die."""
        self.moment = self.group.stop(self.moment, place)

    def deliver(self, chosen: Choice = everything) -> None:
        """Let chosen messages arrive, and all answers of applications, until there are no more."""
        while found := list(self._under_way(chosen)):
            self.moment = self.group.after(self.moment, found[0])

    def end(self, timer: str) -> None:
        """Let a timer end wherever it runs."""
        for place, running in enumerate(self.moment.timers):
            if any(name == timer for name, _ in running):
                self.give(place, TimerFired(timer))

    def lose(self, chosen: Choice = everything) -> None:
        """Drop chosen messages."""
        events = self.group.steps.events
        lost = {each for each in self._under_way(chosen) if isinstance(events[each][1], Received)}
        late, under_way = (
            tuple(event for event in held if event not in lost)
            for held in (self.moment.late, self.moment.under_way)
        )
        self.moment = self.moment._replace(late=late, under_way=under_way)

    def restart(self, *places: int) -> None:
        """Start replicas from what is durable."""
        for place in places:
            self.moment = self.group.restart(self.moment, place)

    def leave(self, *places: int) -> None:
        """Let replicas lose patience until they have left their view, while nobody answers them."""
        terms = {place: self._term(place) for place in places}
        while any(self._term(place) == term for place, term in terms.items()):
            for place in places:
                self.give(place, TimerFired(PATIENCE))
            self.lose(lambda kind, _: kind == "Question")
            self.deliver(lambda kind, place: kind in {"Blame", "Blames"} and place in places)

    def wait(self, units: int) -> None:
        """Let time pass in which everything takes as long as it may."""
        for _ in range(units):
            self.moment = self.group.later(self.group.after_all(self.moment, {}), 1)

    def _term(self, place: int) -> int:
        return self.group.steps.states[self.moment.replicas[place]].term

    def _under_way(self, chosen: Choice) -> Iterator[int]:
        steps = self.group.steps
        for event in (*self.moment.late, *self.moment.under_way):
            place, happens = steps.events[event]
            if isinstance(happens, Received):
                kind = type(steps.members.message(happens.data)).__name__
                if not chosen(kind, place):
                    continue
            yield event
