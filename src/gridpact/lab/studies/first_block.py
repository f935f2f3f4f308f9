"""The election and the first block of fresh replicas without faults, for any engine."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import cast

from gridpact.consensus.engines import protocol_of
from gridpact.consensus.raft import Profile, raft, weighted_raft
from gridpact.consensus.raft.protocol import RaftProtocol
from gridpact.consensus.state_machine import Decide, Propose
from gridpact.lab.simulator.host import Host, Violation
from gridpact.lab.simulator.paper_protocols import PAPERS
from gridpact.lab.simulator.world import STEPS_MAX, World
from gridpact.lab.studies.busy_hosts import create_busy_world, draw_link_delays
from gridpact.lab.studies.replicas import SECOND_US, STARTUP_US, US_PER_MS, Kind, PaperDelegates

PAYLOAD = bytes(1000)
PATIENCE_US = 10 * SECOND_US
"""Simulated time after which a run stops waiting for a leader, and then for the commits."""
PAPER_PROFILES: dict[str, Kind] = {
    **PAPERS,
    "sdbft": PaperDelegates(),  # with the leader timeout of the studies
    "raft": RaftProtocol("raft", lambda _, timing: raft(Profile.PAPER, timing)),
    "weighted-raft": RaftProtocol(
        "weighted-raft", lambda _, timing: weighted_raft(Profile.PAPER, timing)
    ),
}
"""Our readings of the published protocols, by the name of the engine that hardens each."""


@dataclass(slots=True)
class FirstBlock:
    """Measurements of one run. Each is None if the run did not get that far."""

    leader: str | None = None
    election_ms: float | None = None
    """Time from the start until the leader was elected, rounded up to whole milliseconds."""
    commit_ms: float | None = None
    """Time from the proposal until the leader committed."""
    everywhere_ms: float | None = None
    """Time from the proposal until the last replica committed."""
    messages: int | None = None
    """Number of messages that all replicas sent within `everywhere_ms`."""
    sent_kb: float | None = None
    """Total size of these messages, in units of 1,000 bytes."""


def measure_first_block(
    engine: str, profile: Profile, weights: Mapping[str, int], delay_us: tuple[int, int], seed: int
) -> FirstBlock:
    """Start replicas on busy hosts, wait for a leader, and let it propose one block.

    Args:
        delay_us: bounds of the uniform distribution from which each link's fixed delay is drawn.
    """
    kind = PAPER_PROFILES[engine] if profile is Profile.PAPER else cast("Kind", protocol_of(engine))
    links = draw_link_delays(weights, seed, delay_us)
    world = create_busy_world(kind, weights, lambda *ends: links.get(ends, 0), seed)
    block = FirstBlock()
    try:
        # Two round trips let the messages of the start and of the election arrive.
        if leader := _elect_leader(world, STARTUP_US + 4 * delay_us[1], block):
            _commit_block(world, leader, block)
    except Violation:
        # Endless elections among many replicas use up the simulator's events before the time is
        # over. Any other violation is a bug in the protocol.
        if world.steps <= STEPS_MAX:
            raise
    return block


def _elect_leader(world: World, settle_us: int, block: FirstBlock) -> Host | None:
    """Start all hosts, and record and return the first leader that lasts for `settle_us`."""
    for host in world.hosts:
        world.start(host)
    while world.now_us < PATIENCE_US:
        _wait(world, world.leader, PATIENCE_US)
        if (leader := world.leader()) is None:
            break
        elected_us = world.now_us
        term = leader.replica.term
        world.run(elected_us + settle_us)
        if world.leader() is leader and leader.replica.term == term:
            block.leader = leader.name
            block.election_ms = elected_us / US_PER_MS
            return leader
    return None


def _commit_block(world: World, leader: Host, block: FirstBlock) -> None:
    """Let the leader propose the payload, and record the commits as they happen."""
    proposed_us = world.now_us
    pending = {host.name for host in world.hosts}
    sizes: list[int] = []

    def note_commit(host: Host, decision: Decide) -> None:
        if decision.payload != PAYLOAD:  # A new Raft leader first commits an empty entry.
            return
        elapsed_ms = (world.now_us - proposed_us) / US_PER_MS
        if host is leader:
            block.commit_ms = elapsed_ms
        pending.remove(host.name)
        if not pending:
            block.everywhere_ms = elapsed_ms
            block.messages = len(sizes)
            block.sent_kb = sum(sizes) / 1000

    world.executed = note_commit
    world.sent = lambda _at_us, _sender, _receiver, data: sizes.append(len(data))
    world.step(leader, Propose(1, PAYLOAD))
    _wait(world, lambda: not pending, proposed_us + PATIENCE_US)


def _wait(world: World, is_done: Callable[[], object], until_us: int) -> None:
    """Run the world in steps of a millisecond until the condition holds or the time is over."""
    while not is_done() and world.now_us < until_us:
        world.run(world.now_us + US_PER_MS)
