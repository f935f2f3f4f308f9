"""The election and the first block of fresh replicas without faults, for any engine."""

from collections.abc import Mapping
from dataclasses import dataclass

from gridpact.consensus.raft import Profile
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.timed.busy_hosts import create_busy_world, draw_link_delays
from gridpact.lab.simulator.timed.commits import Proposal, elect_leader, get_kind
from gridpact.lab.simulator.timed.replicas import US_PER_MS
from gridpact.lab.simulator.world import STEPS_MAX

PAYLOAD = bytes(1000)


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
    links = draw_link_delays(weights, seed, delay_us)
    kind = get_kind(engine, profile)
    world = create_busy_world(kind, weights, lambda *ends: links.get(ends, 0), seed)
    block, proposal = FirstBlock(), Proposal(world, PAYLOAD)
    try:
        if elected := elect_leader(world, delay_us[1]):
            leader, elected_us = elected
            block = FirstBlock(leader.name, elected_us / US_PER_MS)
            proposal.run()
    except Violation:
        # Endless elections among many replicas use up the simulator's events before the time is
        # over. Any other violation is a bug in the protocol.
        if world.steps <= STEPS_MAX:
            raise
    if proposal.commit_us is not None:
        block.commit_ms = proposal.commit_us / US_PER_MS
    if proposal.everywhere_us is not None:
        block.everywhere_ms = proposal.everywhere_us / US_PER_MS
        block.messages = proposal.messages
        block.sent_kb = proposal.sent_bytes / 1000
    return block
