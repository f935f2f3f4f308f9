"""Checks that a group decides a new block once nothing goes wrong any more."""

from __future__ import annotations

from gridpact.consensus.state_machine import Overdue
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.orders.group import Group, Moment
from gridpact.lab.simulator.trial import LIVENESS

NEW = b"new"
"""With which blocks begin that clients want from now on."""
CLIENT_UNITS = 25
"""Time after which clients miss a decision, and each time again."""
UNITS_MAX = 5_000
"""Time in which a new block must be decided: fifty times as long as a leader is given at first."""


class Calm:
    """Lets a group go on without faults: each message takes one unit of time, and timers theirs."""

    def __init__(self, group: Group) -> None:
        self._group, self._steps = group, group.steps
        self.slowest = 0
        """Most units of time that it took."""
        self._well: dict[int, int] = {}
        """Units of time until a new block is decided, by the hash of (group, time until clients
        speak). Groups themselves would fill the memory."""

    def check(self, moment: Moment) -> None:
        """Go on until all honest replicas that are up have decided a new block.

        Raises:
            Violation: they never do, or another property does not hold on the way.
        """
        group = self._group
        passed: list[tuple[int, int]] = []
        units, silent = 0, CLIENT_UNITS
        while units < UNITS_MAX:
            place = hash((moment, silent))
            left = 0 if self._is_well(moment) else self._well.get(place, -1)
            if left >= 0:
                self._well.update((at, units + left - before) for at, before in passed)
                self.slowest = max(self.slowest, units + left)
                return
            passed.append((place, units))
            moment = group.after_all(moment, self._said(moment, is_missed=silent == 0))
            silent = silent or CLIENT_UNITS
            pause = min(group.pause(moment), silent)
            moment = group.later(moment, pause)
            units, silent = units + pause, silent - pause
        raise Violation(LIVENESS, f"nothing new is decided: {self._described(moment)}")

    def _is_well(self, moment: Moment) -> bool:
        for place in self._group.honest:
            state = self._steps.states[moment.replicas[place]]
            if state.is_up and not any(block.startswith(NEW) for _, block in state.decided):
                return False
        return True

    def _said(self, moment: Moment, *, is_missed: bool) -> dict[int, int]:
        """Return what clients want: a block from who leads, and from time to time from all."""
        said = {}
        for place, number in enumerate(moment.replicas):
            if self._steps.states[number].is_ready:
                said[place] = self._group.proposal(moment, place, NEW)
            elif is_missed:
                said[place] = self._steps.number(place, Overdue())
        return said

    def _described(self, moment: Moment) -> str:
        names, states = self._steps.names, self._steps.states
        return ", ".join(
            f"{name} in term {states[number].term} with {len(states[number].decided)} blocks"
            for name, number in zip(names, moment.replicas, strict=True)
        )
