"""One round of consensus: a block is offered to one leader after the other until it commits."""

from collections.abc import Collection
from hashlib import sha256

from gridpact.consensus.state_machine import Decide, Overdue, Propose, ReadReady, Refused
from gridpact.core.errors import GridpactError, InvariantError, invariant
from gridpact.core.model.consensus_rounds import Commit
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.timed.commits import PATIENCE_US
from gridpact.lab.simulator.timed.replicas import OVERDUE_US, SECOND_US, US_PER_MS
from gridpact.lab.simulator.world import World

WRONG = b"wrong:"
"""The prefix that marks a wrong block."""
GIVE_UP_US = 3600 * SECOND_US
"""Simulated time after which faulty voters have no quorum. Each failed turn doubles a timeout."""
STEPS_MAX = 200_000
"""Events after which faulty voters have no quorum, because they only hold elections."""
NEVER_US = 2**62


class NoQuorumError(GridpactError):
    """The voters that are online and honest cannot commit a block."""


class Round:
    """The client of one round. It names voters by their replicas.

    The replicas agree on the block's hash, because a block's size does not affect simulated time
    and only slows the simulator. The count of bytes includes the block wherever a message has the
    hash.

    Args:
        byzantine: the replicas that propose a wrong block in their turn.
        has_faults: whether a leader may fail, so that the block must be offered to the next one.
    """

    def __init__(
        self, world: World, block: bytes, byzantine: Collection[str], *, has_faults: bool
    ) -> None:
        self._world, self._byzantine, self._has_faults = world, byzantine, has_faults
        # A bare hash could begin like one of the protocol's own entries, which a leader refuses.
        self._payload = b"block:" + sha256(block).digest()
        self._omitted_bytes = len(block) - len(self._payload)
        self._pending = {host.name for host in world.up()}
        self._leaders: dict[str, None] = {}
        """The leaders that any replica has followed, in order of appearance."""
        self._terms: dict[str, int] = {}
        """The term in which each leader last got the block."""
        self._busy: set[str] = set()
        """The leaders that refused their last offer, such as during a block of the protocol's."""
        self._proposers: dict[bytes, str] = {}
        """The last leader that proposed the true payload, and each wrong one."""
        self._created_us = self._began_us = self._offer_at_us = world.now_us
        self._decision: Decide | None = None
        self._commit_us = self._everywhere_us = self._messages = self._sent_bytes = 0

    def run(self) -> Commit:
        """Simulate until all running replicas have committed the block, or a wrong one.

        Raises:
            NoQuorumError: they commit neither.
        """
        world = self._world
        world.clients, world.sent = self, self._count
        overdue_us, offered_at_step = world.now_us + OVERDUE_US, -1
        while self._pending:
            self._check_progress()
            # A leader can only have changed if some replica has handled an event.
            if world.now_us >= self._offer_at_us and world.steps != offered_at_step:
                self._offer()
                offered_at_step = world.steps
            if self._has_faults and world.now_us >= overdue_us:
                overdue_us = world.now_us + OVERDUE_US
                for host in [host for host in world.up() if host.name in self._pending]:
                    world.step(host, Overdue())
            next_us = min(world.next_event_us, world.now_us + OVERDUE_US)
            world.run(max(next_us, world.now_us + US_PER_MS))
        world.clients = world.sent = None
        return self._build_commit()

    def _check_progress(self) -> None:
        elapsed_us = self._world.now_us - self._created_us
        if self._has_faults and (elapsed_us > GIVE_UP_US or self._world.steps > STEPS_MAX):
            raise NoQuorumError
        if not self._has_faults and elapsed_us > PATIENCE_US:
            raise InvariantError(f"{sorted(self._pending)} did not commit a round")

    def _build_commit(self) -> Commit:
        if (decision := self._decision) is None:
            raise InvariantError("a round ended without a commit")
        leader, is_wrong = self._proposers[decision.payload], decision.payload != self._payload
        if is_wrong:
            # The next leader may have the true block already, which must not reach the next round.
            self._world.run(self._world.now_us + OVERDUE_US)
        leaders = list(self._leaders)
        failed = [name for name in leaders[: leaders.index(leader)] if name not in self._busy]
        return Commit(
            leader,
            self._messages,
            self._sent_bytes,
            self._commit_us,
            self._everywhere_us,
            decision.acknowledged,
            replaced=tuple(failed) if self._has_faults else (),
            is_wrong=is_wrong,
        )

    def _offer(self) -> None:
        """Offer the block to a replica that has become the leader since the last offer."""
        world, hosts = self._world, list(self._world.up())
        followed = [host.replica.leader for host in hosts]
        self._leaders |= dict.fromkeys(filter(None, followed))
        for host, leader in zip(hosts, followed, strict=True):
            if leader != host.name or self._terms.get(leader) == host.replica.term:
                continue
            if len(self._leaders) == 1:  # A wait for the first leader is not part of the round.
                self._began_us = world.now_us
            # The next leader can take over before an honest one's commit shows, and would then
            # commit the block a second time.
            self._offer_at_us = world.now_us + OVERDUE_US if self._has_faults else NEVER_US
            payload = self._payload
            if leader in self._byzantine:
                payload = WRONG + leader.encode() + payload
                self._offer_at_us = world.now_us
            self._terms[leader] = host.replica.term
            self._proposers[payload] = leader
            self._busy.discard(leader)
            world.step(host, Propose(1, payload))
            return

    def _count(self, _at_us: int, _sender: str, _receiver: str, data: bytes) -> None:
        if self._pending:
            self._messages += 1
            self._sent_bytes += len(data) + self._omitted_bytes * data.count(self._payload)

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Record a replica's commit."""
        if not effect.payload:  # A new Raft leader first commits an empty entry.
            return
        invariant(effect.payload in self._proposers, f"{host.name} committed an earlier round")
        self._decision = self._decision or effect
        self._offer_at_us = NEVER_US
        if effect.payload != self._decision.payload:
            return
        self._pending.discard(host.name)
        self._everywhere_us = self._world.now_us - self._began_us
        if host.name == self._proposers[effect.payload]:
            self._decision, self._commit_us = effect, self._everywhere_us

    def on_refuse(self, host: Host, _effect: Refused) -> None:
        """Offer the block again, because a new leader may not be ready yet."""
        self._terms.pop(host.name, None)
        self._busy.add(host.name)
        self._offer_at_us = self._world.now_us

    def on_read_ready(self, host: Host, effect: ReadReady) -> None:
        """Do nothing, because this client does not read."""
