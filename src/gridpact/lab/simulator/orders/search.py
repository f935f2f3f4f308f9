"""Every order of events that may follow a beginning, up to a number of events."""

from __future__ import annotations

from array import array
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders.group import TIME, Group, Moment
from gridpact.lab.simulator.orders.liveness import Calm

Layer = dict[Moment, tuple[int, frozenset[int]]]
"""Groups after so many events, each with its number and the events that need not follow."""


@dataclass(frozen=True, slots=True)
class Found:
    """The result of all orders together."""

    states: int = 0
    """Different states of the group; those after another number of events count apart."""
    events: int = 0
    """That led from one to another."""
    steps: int = 0
    """Of single replicas, each computed once."""
    slowest_ms: int = 0
    """Longest time until a new block was decided."""
    rule: str = ""
    """The property that does not hold; empty when all do."""
    words: str = ""
    depth: int = 0
    """The fewest events after which it does not."""
    order: tuple[str, ...] = ()
    """Those events, and what follows them."""


class Search:
    """All orders of events that may follow a beginning.

    Groups that are equal after as many events go on as one. Two events at different replicas may
    change places, since the group is the same after both; one of the two orders is enough. So an
    event that was tried before another one, at a different replica, is not tried again behind it
    (the method of sleep sets).
    """

    def __init__(self, group: Group, first: Moment) -> None:
        self._group, self._calm, self._first = group, Calm(group), first
        self._before, self._events = array("q", (0,)), array("q", (TIME,))
        """By the number of a state: that of the one before it, and the event between them."""
        self._tried = self._depth = 0
        self._at: tuple[int, int | str] = (0, TIME)
        """Number of a state, and the event or words for what follows it: what is looked at now."""

    def run(self, depth: int) -> Found:
        """Try all orders of up to `depth` events, until a property does not hold."""
        try:
            layer = self._waited({self._first: (0, frozenset())})
            self._check(layer)
            while self._depth < depth:
                self._depth += 1
                layer = self._next(layer)
                self._check(layer)
        except Violation as violation:
            return self._found(violation.rule, violation.words, self._depth, self._order())
        return self._found()

    def _found(self, *wrong: Any) -> Found:
        steps, slowest_ms = len(self._group.steps), self._calm.slowest * self._group.unit_ms
        return Found(len(self._events), self._tried, steps, slowest_ms, *wrong)

    def _check(self, layer: Layer) -> None:
        """Check that each group decides a new block after the faults."""
        for moment, (number, _) in layer.items():
            for words, end in self._ends(moment):
                self._at = number, words
                self._calm.check(end)

    def _ends(self, moment: Moment) -> Iterator[tuple[str, Moment]]:
        """Yield the last things that may go wrong, where one replica may fail."""
        group = self._group
        yield "then everything arrives", moment
        lost, words = moment, "then"
        if not group.in_time:
            lost, words = group.without_messages(moment), "then what is under way is lost, and"
        if len(group.honest) < len(moment.replicas):
            yield f"{words} all go on", lost
            return
        for place in group.honest:
            yield f"{words} {group.steps.names[place]} dies", group.stop(lost, place)

    def _next(self, layer: Layer) -> Layer:
        """Return the groups after one more event."""
        group, events = self._group, self._group.steps.events
        after: Layer = {}
        for moment, (number, asleep) in layer.items():
            tried = set(asleep)
            for event in group.possible(moment):
                if event in asleep:
                    continue
                self._tried += 1
                self._at = number, event
                reached = group.after(moment, event)
                place = events[event][0]
                still = frozenset(other for other in tried if events[other][0] != place)
                tried.add(event)
                if not self._is_idle(moment, reached):
                    self._add(after, reached, still, number, event)
        return self._waited(after)

    def _waited(self, layer: Layer) -> Layer:
        """Add the same groups after some time without an event, where time counts."""
        waiting = [(moment, number) for moment, (number, _) in layer.items()]
        while waiting:
            moment, number = waiting.pop()
            if self._group.may_wait(moment):
                later = self._group.later(moment, self._group.pause(moment))
                if later not in layer:
                    waiting.append((later, len(self._events)))
                self._add(layer, later, frozenset(), number, TIME)
        return layer

    def _add(
        self, layer: Layer, reached: Moment, asleep: frozenset[int], number: int, event: int
    ) -> None:
        held = layer.get(reached)
        if held is None:
            layer[reached] = (len(self._events), asleep)
            self._before.append(number)
            self._events.append(event)
        elif held[1]:
            layer[reached] = (held[0], held[1] & asleep)

    def _is_idle(self, before: Moment, after: Moment) -> bool:
        """Return whether an event has done nothing that counts.

        Where messages may be lost, one that does nothing is as good as lost.
        """
        if self._group.in_time or before.replicas != after.replicas:
            return before == after
        has_caused = len(after.under_way) >= len(before.under_way)
        return before == after or (before.timers == after.timers and not has_caused)

    def _order(self) -> tuple[str, ...]:
        number, last = self._at
        order = [last if isinstance(last, str) else self._group.describe(last)]
        while number:
            order.append(self._group.describe(self._events[number]))
            number = self._before[number]
        return tuple(reversed(order))
