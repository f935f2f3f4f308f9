"""Breadth-first search over all interleavings from a start state, up to a depth."""

from array import array
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders.group import TIME, Group, Moment
from gridpact.lab.simulator.orders.liveness import LivenessChecker

Layer = dict[Moment, tuple[int, frozenset[int]]]
"""States at one depth, each with its number and its sleep set."""


@dataclass(frozen=True, slots=True)
class SearchResult:
    """The result of a search from one start state."""

    states: int = 0
    """Number of distinct group states; equal states at different depths count separately."""
    events: int = 0
    """Number of transitions explored."""
    steps: int = 0
    """Number of distinct single-replica steps, each computed once."""
    slowest_ms: int = 0
    """Longest time until a new block was decided."""
    rule: str = ""
    """The violated property; empty if there is none."""
    words: str = ""
    depth: int = 0
    """Minimum number of events that leads to the violation."""
    order: tuple[str, ...] = ()
    """Counterexample: the events that lead to the violation, and the fault scenario after them."""


class Search:
    """Breadth-first search with state merging and sleep sets.

    Equal states at the same depth are merged. Events at different replicas commute, so one of their
    two orders is enough: an event that was explored before another, at a different replica, is not
    explored again after it (the sleep-set method).
    """

    def __init__(self, group: Group, first: Moment) -> None:
        self._group, self._liveness, self._first = group, LivenessChecker(group), first
        self._before, self._events = array("q", (0,)), array("q", (TIME,))
        """Predecessor of each state, and the event that led from it, indexed by state number."""
        self._tried = self._depth = 0
        self._at: tuple[int, int | str] = (0, TIME)
        """Current position: a state number, and the event or description that follows it."""

    def run(self, depth: int) -> SearchResult:
        """Explore all interleavings of up to `depth` events, until the first violation."""
        try:
            layer = self._add_time_steps({self._first: (0, frozenset())})
            self._check(layer)
            while self._depth < depth:
                self._depth += 1
                layer = self._next(layer)
                self._check(layer)
        except Violation as violation:
            return self._build_result(violation.rule, violation.words, self._depth, self._order())
        return self._build_result()

    def _build_result(self, *violation: Any) -> SearchResult:
        steps, slowest_ms = len(self._group.steps), self._liveness.slowest * self._group.unit_ms
        return SearchResult(len(self._events), self._tried, steps, slowest_ms, *violation)

    def _check(self, layer: Layer) -> None:
        """Check that a new block is committed from each state once faults stop."""
        for moment, (number, _) in layer.items():
            for words, end in self._ends(moment):
                self._at = number, words
                self._liveness.check(end)

    def _ends(self, moment: Moment) -> Iterator[tuple[str, Moment]]:
        """Yield a state's variants for the liveness check: with lost messages, or one crash."""
        group = self._group
        yield "then all messages arrive", moment
        lost, words = moment, "then"
        if not group.in_time:
            lost, words = (
                group.without_messages(moment),
                "then the messages in flight are lost, and",
            )
        if len(group.honest) < len(moment.replicas):
            yield f"{words} all replicas keep running", lost
            return
        for index in group.honest:
            yield f"{words} {group.steps.names[index]} crashes", group.stop(lost, index)

    def _next(self, layer: Layer) -> Layer:
        """Return the states after one more event."""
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
                index = events[event][0]
                sleep_set = frozenset(other for other in tried if events[other][0] != index)
                tried.add(event)
                if not self._is_idle(moment, reached):
                    self._add(after, reached, sleep_set, number, event)
        return self._add_time_steps(after)

    def _add_time_steps(self, layer: Layer) -> Layer:
        """Add the states that are reached by only letting time pass, if time is modelled."""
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
        existing = layer.get(reached)
        if existing is None:
            layer[reached] = (len(self._events), asleep)
            self._before.append(number)
            self._events.append(event)
        elif existing[1]:
            layer[reached] = (existing[0], existing[1] & asleep)

    def _is_idle(self, before: Moment, after: Moment) -> bool:
        """Return whether an event had no relevant effect.

        Where messages may be lost, a message without effect is equivalent to a lost one.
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
