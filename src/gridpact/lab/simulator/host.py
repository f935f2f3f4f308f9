"""A simulated machine, and the error that invariant checkers raise about it."""

from collections import deque
from dataclasses import dataclass, field
from typing import Any

from gridpact.consensus.state_machine import Effect
from gridpact.lab.simulator.disk import Disk
from gridpact.lab.simulator.network import Link

EPOCH_US = 10**13
"""Initial clock reading, large enough to stay positive after backward jumps."""


class Violation(Exception):  # noqa: N818 - it is the finding, not a failure of the simulator
    """A protocol has violated a safety or liveness property."""

    def __init__(self, rule: str, words: str) -> None:
        super().__init__(f"{rule}: {words}")
        self.rule, self.words = rule, words


@dataclass(slots=True, eq=False)
class Host:
    """A simulated machine with a replica, a disk, a clock and a queue of effects."""

    name: str
    index: int
    ppm: int
    """Clock drift in parts per million; positive means fast."""
    replica: Any = None
    alive: bool = False
    disk: Disk = field(default_factory=Disk)
    effects: deque[Effect] = field(default_factory=deque)
    """Effects that wait for the write in progress."""
    token: int = 0
    """Token of the write in progress; 0 if there is none."""
    timers: dict[str, int] = field(default_factory=dict)
    """Sequence number of each timer's current event; older events of that timer are ignored."""
    links: list[Link] = field(default_factory=list)
    """Outgoing links, indexed by the receiving host."""
    routes: dict[str, list[tuple[Host, Link]]] = field(default_factory=dict)
    """Maps a replica name to the other hosts with that name and the links to them."""
    offset_us: int = EPOCH_US
    paused_until_us: int = 0
    count: int = 0
    """Number of decisions executed."""
    height: int = 0
    """Height of the last executed decision."""
    pending: dict[bytes | int, Any] = field(default_factory=dict)
    """Outstanding client requests, keyed by payload or token."""
    trap: str = ""
    """Armed crash point, one of `faults.TRAPS`; empty if there is none."""
    watched: Any = None
    """The invariant checker's state for this host."""
