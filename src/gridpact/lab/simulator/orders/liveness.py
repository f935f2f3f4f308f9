"""Liveness check: a group must commit a new block once faults stop."""

from gridpact.consensus.state_machine import Overdue
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders.group import Group, Moment
from gridpact.lab.simulator.trial import LIVENESS

NEW = b"new"
"""Prefix of the blocks that clients request after the faults."""
CLIENT_UNITS = 25
"""Interval, in time units, at which clients report an overdue request."""
UNITS_MAX = 5_000
"""Time units within which a new block must be committed: 50 times the initial leader timeout."""


class LivenessChecker:
    """Runs a group without faults: each message takes one time unit, and timers fire on time."""

    def __init__(self, group: Group) -> None:
        self._group, self._steps = group, group.steps
        self.slowest = 0
        """Longest time until a commit so far, in time units."""
        self._units_to_commit: dict[int, int] = {}
        """Time units until the next commit, keyed by the hash of (state, client timer).

        Storing the states themselves would exhaust memory.
        """

    def check(self, moment: Moment) -> None:
        """Run until all honest running replicas have committed a new block.

        Raises:
            Violation: they never do, or another property is violated meanwhile.
        """
        group = self._group
        passed: list[tuple[int, int]] = []
        units, silent = 0, CLIENT_UNITS
        while units < UNITS_MAX:
            key = hash((moment, silent))
            left = 0 if self._has_recovered(moment) else self._units_to_commit.get(key, -1)
            if left >= 0:
                self._units_to_commit.update((at, units + left - before) for at, before in passed)
                self.slowest = max(self.slowest, units + left)
                return
            passed.append((key, units))
            moment = group.after_all(moment, self._client_events(moment, is_missed=silent == 0))
            silent = silent or CLIENT_UNITS
            pause = min(group.pause(moment), silent)
            moment = group.later(moment, pause)
            units, silent = units + pause, silent - pause
        raise Violation(LIVENESS, f"no new block is committed: {self._describe(moment)}")

    def _has_recovered(self, moment: Moment) -> bool:
        for index in self._group.honest:
            state = self._steps.states[moment.replicas[index]]
            if state.is_up and not any(block.startswith(NEW) for _, block in state.decided):
                return False
        return True

    def _client_events(self, moment: Moment, *, is_missed: bool) -> dict[int, int]:
        """Return a proposal for each ready leader, and overdue reports for the other replicas."""
        events = {}
        for index, number in enumerate(moment.replicas):
            if self._steps.states[number].is_ready:
                events[index] = self._group.proposal(moment, index, NEW)
            elif is_missed:
                events[index] = self._steps.number(index, Overdue())
        return events

    def _describe(self, moment: Moment) -> str:
        names, states = self._steps.names, self._steps.states
        return ", ".join(
            f"{name} in term {states[number].term} with {len(states[number].decided)} blocks"
            for name, number in zip(names, moment.replicas, strict=True)
        )
