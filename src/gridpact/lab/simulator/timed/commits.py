"""The election of a leader and the commit of one proposal, in a simulated world without faults."""

from collections.abc import Callable
from typing import cast

from gridpact.consensus.engines import protocol_of
from gridpact.consensus.raft import Profile, raft, weighted_raft
from gridpact.consensus.raft.protocol import RaftProtocol
from gridpact.consensus.state_machine import Decide, Propose, ReadReady, Refused
from gridpact.lab.simulator.host import Host
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.simulator.timed.replicas import (
    SECOND_US,
    STARTUP_US,
    US_PER_MS,
    Kind,
    PaperDelegates,
)
from gridpact.lab.simulator.world import World

PATIENCE_US = 10 * SECOND_US
"""Simulated time after which a run stops waiting for a leader, and then for each commit."""
PAPER_PROFILES: dict[str, Kind] = {
    **PAPERS,
    "sdbft": PaperDelegates(),  # with the leader timeout of the studies
    "raft": RaftProtocol("raft", lambda _, timing: raft(Profile.PAPER, timing)),
    "weighted-raft": RaftProtocol(
        "weighted-raft", lambda _, timing: weighted_raft(Profile.PAPER, timing)
    ),
}
"""Our readings of the published protocols, by the name of the engine that hardens each."""


def get_kind(engine: str, profile: Profile) -> Kind:
    """Return an engine's protocol in a profile that it has."""
    if profile is Profile.PAPER and engine in PAPER_PROFILES:
        return PAPER_PROFILES[engine]
    return cast("Kind", protocol_of(engine))


def elect_leader(world: World, one_way_us: int) -> tuple[Host, int] | None:
    """Start all hosts, and return the first leader that lasts, with the time of its election.

    Args:
        one_way_us: the longest delay of a link.
    """
    for host in world.hosts:
        world.start(host)
    while world.now_us < PATIENCE_US:
        _wait(world, world.leader, PATIENCE_US)
        if (leader := world.leader()) is None:
            break
        elected_us = world.now_us
        term = leader.replica.term
        # Two round trips let the messages of the start and of the election arrive.
        world.run(elected_us + STARTUP_US + 4 * one_way_us)
        if world.leader() is leader and leader.replica.term == term:
            return leader, elected_us
    return None


class Proposal:
    """A client that offers one payload to the leader, and measures until all have committed it.

    Times are microseconds from the offer, and None until they are reached.
    """

    def __init__(self, world: World, payload: bytes) -> None:
        self._world, self._payload = world, payload
        self._offered_us: int | None = None
        self.pending = {host.name for host in world.hosts}
        """The hosts that have not committed the payload."""
        self.leader = ""
        self.messages = self.sent_bytes = 0
        self.commit_us: int | None = None
        self.everywhere_us: int | None = None

    def run(self) -> None:
        """Simulate until all hosts have committed the payload, or the time is over."""
        world = self._world
        world.clients, world.sent = self, self._count
        _wait(world, self._offer, world.now_us + PATIENCE_US)

    def _offer(self) -> bool:
        world = self._world
        if self._offered_us is None and (leader := world.leader()):
            self._offered_us = world.now_us
            self.leader = leader.name
            world.step(leader, Propose(1, self._payload))
        return not self.pending

    def _count(self, _at_us: int, _sender: str, _receiver: str, data: bytes) -> None:
        if self.pending:
            self.messages += 1
            self.sent_bytes += len(data)

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Record a host's commit of the payload."""
        # A new Raft leader first commits an empty entry.
        if effect.payload != self._payload or self._offered_us is None:
            return
        elapsed_us = self._world.now_us - self._offered_us
        self.pending.discard(host.name)
        if host.name == self.leader:
            self.commit_us = elapsed_us
        if not self.pending:
            self.everywhere_us = elapsed_us

    def on_refuse(self, host: Host, effect: Refused) -> None:
        """Offer the payload again, because a new leader may not be ready yet."""
        self._offered_us = None

    def on_read_ready(self, host: Host, effect: ReadReady) -> None:
        """Do nothing, because this client does not read."""


def _wait(world: World, is_done: Callable[[], object], until_us: int) -> None:
    """Run the world in steps of a millisecond until the condition holds or the time is over."""
    while not is_done() and world.now_us < until_us:
        world.run(world.now_us + US_PER_MS)
