"""Message count, traffic and latency of one block, by protocol and number of delegates.

Hosts create and verify signatures sequentially, so latency grows with the message count as it does
on real machines. Links have unlimited bandwidth.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import Effect, Event, Propose, Replica, TimerFired
from gridpact.core.errors import invariant
from gridpact.lab.simulator.byzantine import ByzantineReplica
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.world import World
from gridpact.lab.studies.replicas import (
    SECOND_US,
    US_PER_MS,
    VALIDATION_US,
    Keys,
    Kind,
    PaperDelegates,
    begin,
    record_decisions,
    world_of,
)

SIZES = (3, 4, 7, 10, 16, 25, 40, 64, 100)
SIGN_US, CHECK_US = 40, 70
"""Times in microseconds to create and to verify an Ed25519 signature on one core."""
DONE = TimerFired("work done")
"""Signals to a busy host that the work of its oldest step is finished."""


PROTOCOLS: dict[str, tuple[Kind, Callable[[int], int]]] = {
    # proposal, approval, publication. Source: [AEPS22], 2.2, O(K)
    "SDBFT, paper": (PaperDelegates(), lambda delegates: 3 * (delegates - 1)),
    # pre-prepare, prepare, commit. Source: [CASTRO99], figure 1, without request and replies
    "PBFT": (PBFT, lambda delegates: 2 * delegates * (delegates - 1)),
    # the block, the votes, the relayed vote of the leader, and the commits, each of which carries
    # the votes that prepared the block
    "SDBFT, hardened": (HARDENED, lambda delegates: 4 * delegates * (delegates - 1)),
}
"""Each protocol and its formula for the messages per block, by name."""


@dataclass(frozen=True, slots=True)
class Block:
    """Measured cost of one block."""

    protocol: str
    delegates: int
    messages: int
    formula: int
    """Message count that the protocol's formula predicts."""
    sent_bytes: int
    took_ms: float
    """Time from the leader's proposal until all delegates had committed."""


class BusyReplica(ByzantineReplica):
    """A replica whose host processes the signature work of its steps sequentially.

    The replica handles each event immediately, but the effects are released only after the
    simulated work is finished.
    """

    def __init__(self, honest: Replica, host: Host, world: Callable[[], World], keys: Keys) -> None:
        super().__init__(honest, lambda send: (send,))
        self._host, self._world, self._keys = host, world, keys
        self._free_us = 0
        self._pending: deque[list[Effect]] = deque()

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Handle an event and defer its effects until the host is free."""
        if event is DONE:
            return self._pending.popleft()
        keys, world = self._keys, self._world()
        signed, checked = keys.signed, keys.checked
        self._pending.append(super().step(event, now_ms))
        work_us = SIGN_US * (keys.signed - signed) + CHECK_US * (keys.checked - checked)
        self._free_us = max(self._free_us, world.now_us) + work_us
        world.at(self._free_us, lambda _: world.step(self._host, DONE))
        return []


def decide_block(protocol: str, delegates: int, payload: bytes) -> Block:
    """Let delegates on busy hosts commit one block, and measure its cost."""
    kind, formula = PROTOCOLS[protocol]
    keys, sizes = Keys(), list[int]()

    def wrap(host: Host, honest: Replica) -> Replica:
        return BusyReplica(honest, host, lambda: world, keys)

    weights = {f"mg{number:03}": 1 for number in range(1, delegates + 1)}
    world = world_of(kind, weights, keys=keys, wrap=wrap)
    world.validation_us = VALIDATION_US
    begin(world)
    world.sent = lambda _at_us, _sender, _receiver, data: sizes.append(len(data))
    decisions, begun_us = record_decisions(world), world.now_us
    world.step(world.hosts[0], Propose(1, payload))
    world.run(begun_us + SECOND_US)
    invariant(len(decisions) == delegates, f"{protocol}: only {len(decisions)} delegates committed")
    return Block(
        protocol=protocol,
        delegates=delegates,
        messages=len(sizes),
        formula=formula(delegates),
        sent_bytes=sum(sizes),
        took_ms=(decisions[-1].at_us - begun_us) / US_PER_MS,
    )
