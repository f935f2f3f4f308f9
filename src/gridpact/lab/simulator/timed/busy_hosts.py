"""Simulated hosts that need time for signatures, and links with fixed random delays."""

from collections import deque
from collections.abc import Callable, Iterable, Mapping
from itertools import combinations
from random import Random

from gridpact.consensus.state_machine import Effect, Event, Replica, TimerFired
from gridpact.lab.simulator.byzantine import ByzantineReplica
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.paper_protocols import PlainDpos
from gridpact.lab.simulator.timed.replicas import (
    ONE_WAY_MS,
    SEED,
    US_PER_MS,
    VALIDATION_US,
    Keys,
    Kind,
    world_of,
)
from gridpact.lab.simulator.world import World

SIGN_US, CHECK_US = 40, 70
"""Times in microseconds to create and to verify an Ed25519 signature on one core."""
DONE = TimerFired("work done")
"""Signals to a busy host that the work of its oldest step is finished."""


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
        effects = self._honest.step(event, now_ms)
        work_us = SIGN_US * (keys.signed - signed) + CHECK_US * (keys.checked - checked)
        self._free_us = max(self._free_us, world.now_us) + work_us
        if effects:
            self._pending.append(effects)
            world.at(self._free_us, self._release, world)
        return []

    def _release(self, world: World) -> None:
        if self._host.replica is self:  # The host may have crashed meanwhile.
            world.step(self._host, DONE)


def create_busy_world(
    kind: Kind | PlainDpos,
    weights: Mapping[str, int],
    one_way_us: Callable[[str, str], int] = lambda *_: ONE_WAY_MS * US_PER_MS,
    seed: int = SEED,
) -> World:
    """Create a world of stopped hosts that need time to sign, to verify and to validate a block."""
    keys = Keys()

    def wrap(host: Host, honest: Replica) -> Replica:
        return BusyReplica(honest, host, lambda: world, keys)

    world = world_of(kind, weights, keys=keys, wrap=wrap, one_way_us=one_way_us, seed=seed)
    world.validation_us = VALIDATION_US
    return world


def draw_link_delays(
    names: Iterable[str], seed: int, delay_us: tuple[int, int]
) -> dict[tuple[str, str], int]:
    """Draw the one-way delay of each link, the same in both directions."""
    rng = Random(f"{seed}/links")
    delays = {}
    for source, target in combinations(names, 2):
        delays[source, target] = delays[target, source] = rng.randint(*delay_us)
    return delays
