"""A simulated machine, and the error that invariant checkers raise about it."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import Any

from gridpact.consensus.state_machine import Effect
from gridpact.lab.simulator.disk import Disk
from gridpact.lab.simulator.network import Link

EPOCH_US = 10**13
"""Time of clocks at the start, so that one that jumps back stays positive."""


class Violation(Exception):  # noqa: N818 - it is the finding, not a failure of the simulator
    """A property that a protocol must keep does not hold."""

    def __init__(self, rule: str, words: str) -> None:
        super().__init__(f"{rule}: {words}")
        self.rule, self.words = rule, words


@dataclass(slots=True, eq=False)
class Host:
    """One machine: a replica, its disk, its clock, and effects that wait for the disk."""

    name: str
    index: int
    ppm: int
    """Millionths by which its clock runs fast."""
    replica: Any = None
    alive: bool = False
    disk: Disk = field(default_factory=Disk)
    effects: deque[Effect] = field(default_factory=deque)
    """Effects that wait for the write under way."""
    token: int = 0
    """Of the write under way, 0 for none."""
    timers: dict[str, int] = field(default_factory=dict)
    """Number of the one event that counts, by timer."""
    links: list[Link] = field(default_factory=list)
    """To every host, by its index."""
    routes: dict[str, list[tuple[Host, Link]]] = field(default_factory=dict)
    """Hosts other than this one, with the links to them, by name."""
    offset_us: int = EPOCH_US
    paused_until_us: int = 0
    count: int = 0
    """Decisions executed."""
    height: int = 0
    """Of the last of them."""
    pending: dict[bytes | int, Any] = field(default_factory=dict)
    """Requests of its clients, by payload or token."""
    trap: str = ""
    """Moment of its next crash, one of `faults.TRAPS`; empty: none."""
    watched: Any = None
    """Notes of the watch about it."""
