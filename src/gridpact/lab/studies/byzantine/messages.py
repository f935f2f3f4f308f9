"""Messages, bytes and time of one block, by protocol and number of delegates.

Hosts write and check one signature after the other, so that time grows with messages as on real
machines. Links take any number of bytes at once.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import Effect, Event, Propose, Replica, TimerFired
from gridpact.core.errors import invariant
from gridpact.lab.simulator.byzantine import Liar
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.world import World
from gridpact.lab.studies.replicas import (
    JUDGE_US,
    SECOND_US,
    US_PER_MS,
    Keys,
    Kind,
    PaperDelegates,
    begin,
    note_decisions,
    world_of,
)

SIZES = (3, 4, 7, 10, 16, 25, 40, 64, 100)
SIGN_US, CHECK_US = 40, 70
"""Time to write and to check an Ed25519 signature on one core."""
DONE = TimerFired("work done")
"""Tells a busy host that the work of its oldest step is done."""


PROTOCOLS: dict[str, tuple[Kind, Callable[[int], int]]] = {
    # proposal, approval, publication. Source: [AEPS22], 2.2, O(K)
    "SDBFT, paper": (PaperDelegates(), lambda delegates: 3 * (delegates - 1)),
    # pre-prepare, prepare, commit. Source: [CASTRO99], figure 1, without request and replies
    "PBFT": (PBFT, lambda delegates: 2 * delegates * (delegates - 1)),
    # the block, votes, the leader's vote shown by the others, and commits, each with the votes that
    # prepared the block
    "SDBFT, hardened": (HARDENED, lambda delegates: 4 * delegates * (delegates - 1)),
}
"""Protocol, and formula for the messages of a block, by name."""


@dataclass(frozen=True, slots=True)
class Block:
    """What one block took."""

    protocol: str
    delegates: int
    messages: int
    formula: int
    """Messages by the protocol's formula."""
    sent_bytes: int
    took_ms: float
    """From the leader's proposal until all delegates had decided."""


class BusyReplica(Liar):
    """A replica on a host that does the work on signatures of one step after the other.

    The replica takes each event at once. What follows from it leaves when the work is done.
    """

    def __init__(self, honest: Replica, host: Host, world: Callable[[], World], keys: Keys) -> None:
        super().__init__(honest, lambda send: (send,))
        self._host, self._world, self._keys = host, world, keys
        self._free_us = 0
        self._held: deque[list[Effect]] = deque()

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """See `Replica.step`."""
        if event is DONE:
            return self._held.popleft()
        keys, world = self._keys, self._world()
        signed, checked = keys.signed, keys.checked
        self._held.append(super().step(event, now_ms))
        work_us = SIGN_US * (keys.signed - signed) + CHECK_US * (keys.checked - checked)
        self._free_us = max(self._free_us, world.now_us) + work_us
        world.at(self._free_us, lambda _: world.step(self._host, DONE))
        return []


def decide_block(protocol: str, delegates: int, payload: bytes) -> Block:
    """Let busy delegates decide one block, and count."""
    kind, formula = PROTOCOLS[protocol]
    keys, sizes = Keys(), list[int]()

    def wrapped(host: Host, honest: Replica) -> Replica:
        return BusyReplica(honest, host, lambda: world, keys)

    weights = {f"mg{number:03}": 1 for number in range(1, delegates + 1)}
    world = world_of(kind, weights, keys=keys, wrap=wrapped)
    world.judge_us = JUDGE_US
    begin(world)
    world.sent = lambda _at_us, _sender, _receiver, data: sizes.append(len(data))
    found, begun_us = note_decisions(world), world.now_us
    world.step(world.hosts[0], Propose(1, payload))
    world.run(begun_us + SECOND_US)
    invariant(len(found) == delegates, f"{protocol}: {len(found)} have decided")
    return Block(
        protocol=protocol,
        delegates=delegates,
        messages=len(sizes),
        formula=formula(delegates),
        sent_bytes=sum(sizes),
        took_ms=(found[-1].at_us - begun_us) / US_PER_MS,
    )
