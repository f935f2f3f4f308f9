"""Closed-loop clients that send one request at a time and record their history.

Clients are co-located with hosts, so calls and responses are ordered exactly as the host processed
them. After a rejection or timeout, a client sends a new request to another host. The outcome of a
timed-out request remains unknown.
"""

from gridpact.consensus.state_machine import Decide, Propose, ReadReady, ReadRequest, Refused
from gridpact.lab.simulator.commit_invariants import DecisionChecker
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.linearizability import Operation, check_linearizable
from gridpact.lab.simulator.world import World

STICKY_SHARE = 0.8
"""Share of requests sent to the host that answered the previous one."""
READ_TOKENS = 1 << 40
"""Lowest request id of reads; the ids of writes start at 1."""


class ClosedClients:
    """A fixed number of clients, each with at most one outstanding request.

    Args:
        think_us: mean pause between two requests.
        patience_us: request timeout.
        reads: share of requests that are reads.
        payload_bytes: size of a write; at least 16.
    """

    def __init__(
        self,
        world: World,
        checker: DecisionChecker,
        *,
        count: int,
        think_us: int,
        patience_us: int,
        reads: float,
        payload_bytes: int,
    ) -> None:
        self._world, self._checker = world, checker
        self._think_us, self._patience_us, self._reads = think_us, patience_us, reads
        self._padding = bytes(max(0, payload_bytes - 16))
        self._hints = [""] * count
        self._busy: list[Operation | None] = [None] * count
        self.operations: list[Operation] = []
        self.acknowledged = 0
        self.stopped = False
        for client in range(count):
            world.at(world.random.randrange(2 * think_us), self._begin, client)

    def _begin(self, client: int) -> None:
        if self.stopped:
            return
        world = self._world
        random = world.random
        if world.now_us <= world.idle_until_us:
            at_us = world.idle_until_us + 1 + random.randrange(2 * self._think_us)
            world.at(at_us, self._begin, client)
            return
        host = self._choose_host(client)
        reads = random.random() < self._reads
        token = len(self.operations) + 1
        payload = b"" if reads else b"%016d" % token + self._padding
        operation = Operation(client, world.now_us, payload)
        self.operations.append(operation)
        self._busy[client] = operation
        world.at(world.now_us + self._patience_us, self._give_up, operation)
        if not host.alive or host.paused_until_us > world.now_us:
            self._hints[client] = ""
            return
        host.pending[payload or READ_TOKENS + token] = operation
        if reads:
            world.step(host, ReadRequest(READ_TOKENS + token))
        else:
            world.step(host, Propose(token, payload))

    def _choose_host(self, client: int) -> Host:
        """Choose the host that last answered or was named as leader, and occasionally any host."""
        random = self._world.random.random
        preferred = (
            self._world.by_name.get(self._hints[client]) if random() < STICKY_SHARE else None
        )
        hosts = preferred or self._world.hosts
        return hosts[int(random() * len(hosts))]

    def _give_up(self, operation: Operation) -> None:
        if self._busy[operation.client] is operation:
            self._hints[operation.client] = ""
            self._next(operation)

    def _next(self, operation: Operation) -> None:
        self._busy[operation.client] = None
        pause_us = int(self._world.random.random() * 2 * self._think_us) + 1
        self._world.at(self._world.now_us + pause_us, self._begin, operation.client)

    # Responses

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Acknowledge a write once the host that received it has executed it."""
        operation = host.pending.pop(effect.payload, None) if host.pending else None
        if operation is not None:
            self._complete(host, operation, effect.height)

    def on_read_ready(self, host: Host, effect: ReadReady) -> None:
        """Complete a read with the height that the host has executed."""
        heights = self._checker.heights
        if host.count < len(heights) and heights[host.count] <= effect.height:
            raise Violation(
                "reads wait",
                f"{host.name} served a read at height {effect.height} before executing up to that "
                "height",
            )
        operation = host.pending.pop(effect.token, None)
        if operation is not None:
            self._complete(host, operation, host.height)

    def on_refuse(self, host: Host, effect: Refused) -> None:
        """Handle a rejected request: its client sends the next one to the leader that was named."""
        if effect.token < READ_TOKENS:
            key: bytes | int = b"%016d" % effect.token + self._padding
        else:
            key = effect.token
        operation = host.pending.pop(key, None)
        if operation is not None and self._busy[operation.client] is operation:
            self._hints[operation.client] = effect.leader
            self._next(operation)

    def _complete(self, host: Host, operation: Operation, height: int) -> None:
        operation.height = height
        operation.ended_us = self._world.now_us
        self.acknowledged += 1
        if self._busy[operation.client] is operation:
            self._hints[operation.client] = host.name
            self._next(operation)

    # Final checks

    def check(self) -> None:
        """Check that no acknowledged write is lost, and that the history is linearizable.

        Raises:
            Violation: either property is violated.
        """
        places = self._checker.places
        for operation in self.operations:
            if operation.payload:
                height = places.get(operation.payload, -1)
                if operation.height not in {-1, height}:
                    raise Violation(
                        "acknowledged stays",
                        f"the write {operation.payload[:16]!r} was acknowledged at height "
                        f"{operation.height}, but is now at height {height}",
                    )
                operation.height = height
        check_linearizable(self.operations)
