"""Scripts a group step by step into a start state for model checking."""

from collections.abc import Callable, Iterator

from gridpact.consensus.state_machine import Event, Propose, Received, TimerFired
from gridpact.lab.simulator.orders.group import Group

PATIENCE = "patience"
"""Name of the timer that triggers a view change."""
Choice = Callable[[str, int], bool]
"""Selects messages by their type name and the receiver's index."""


def everything(_kind: str, _place: int) -> bool:
    """Choose all messages."""
    return True


class Scene:
    """Builder of a start state, beginning with a group that has started and is quiescent."""

    def __init__(self, group: Group) -> None:
        self.group, self.moment = group, group.start()
        self.deliver()

    @property
    def others(self) -> range:
        """Indices of all replicas except the first."""
        return range(1, len(self.moment.replicas))

    def give(self, index: int, event: Event) -> None:
        """Deliver a host event to a replica."""
        self.moment = self.group.give(self.moment, index, event)

    def propose(self, index: int, payload: bytes) -> None:
        """Let a replica propose a block."""
        self.give(index, Propose(1, payload))

    def say(self, sender: str, message: object) -> None:
        """Put a forged message from `sender` in flight to all other replicas."""
        steps = self.group.steps
        deliveries = [
            steps.number(index, Received(sender, steps.members.frame(sender, name, message)))
            for index, name in enumerate(steps.names)
            if name != sender
        ]
        under_way = tuple(sorted((*self.moment.under_way, *deliveries)))
        self.moment = self.moment._replace(under_way=under_way)

    def stop(self, index: int) -> None:
        """Crash a replica."""
        self.moment = self.group.stop(self.moment, index)

    def deliver(self, chosen: Choice = everything) -> None:
        """Deliver the chosen messages and all validation results until none is left."""
        while pending := list(self._under_way(chosen)):
            self.moment = self.group.after(self.moment, pending[0])

    def end(self, timer: str) -> None:
        """Fire a timer on every replica where it is running."""
        for index, running in enumerate(self.moment.timers):
            if any(name == timer for name, _ in running):
                self.give(index, TimerFired(timer))

    def lose(self, chosen: Choice = everything) -> None:
        """Drop chosen messages."""
        events = self.group.steps.events
        lost = {
            number for number in self._under_way(chosen) if isinstance(events[number][1], Received)
        }
        late, under_way = (
            tuple(event for event in pending if event not in lost)
            for pending in (self.moment.late, self.moment.under_way)
        )
        self.moment = self.moment._replace(late=late, under_way=under_way)

    def restart(self, *indices: int) -> None:
        """Restart replicas from their durable records."""
        for index in indices:
            self.moment = self.group.restart(self.moment, index)

    def leave(self, *indices: int) -> None:
        """Fire timeouts until the replicas have left their view; drop their catch-up requests."""
        terms = {index: self._term(index) for index in indices}
        requests = {"Blame", "Blames", "LeaderChange"}
        while any(self._term(index) == term for index, term in terms.items()):
            for index in indices:
                self.give(index, TimerFired(PATIENCE))
            self.lose(lambda kind, _: kind == "Question")
            self.deliver(lambda kind, index: kind in requests and index in indices)

    def wait(self, units: int) -> None:
        """Advance time by `units`, with every message taking its maximum delay."""
        for _ in range(units):
            self.moment = self.group.later(self.group.after_all(self.moment, {}), 1)

    def _term(self, index: int) -> int:
        return self.group.steps.states[self.moment.replicas[index]].term

    def _under_way(self, chosen: Choice) -> Iterator[int]:
        steps = self.group.steps
        for event in (*self.moment.late, *self.moment.under_way):
            index, happens = steps.events[event]
            if isinstance(happens, Received):
                kind = type(steps.members.message(happens.data)).__name__
                if not chosen(kind, index):
                    continue
            yield event
