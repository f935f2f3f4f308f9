"""Message count, traffic and latency of one block, by protocol and number of delegates.

Hosts create and verify signatures sequentially, so latency grows with the message count as it does
on real machines. Links have unlimited bandwidth.
"""

from collections.abc import Callable
from dataclasses import dataclass

from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.consensus.state_machine import Propose
from gridpact.core.errors import invariant
from gridpact.lab.simulator.timed.busy_hosts import create_busy_world
from gridpact.lab.simulator.timed.replicas import (
    SECOND_US,
    US_PER_MS,
    Kind,
    PaperDelegates,
    begin,
    record_decisions,
)

SIZES = (3, 4, 7, 10, 16, 25, 40, 64, 100)


SDBFT = "our reading of SDBFT"
"""Label of the profile `paper`, whose results are ours and not the paper's."""
PROTOCOLS: dict[str, tuple[Kind, Callable[[int], int]]] = {
    # proposal, approval, publication. Source: [AEPS22], 2.2, O(K)
    SDBFT: (PaperDelegates(), lambda delegates: 3 * (delegates - 1)),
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


def decide_block(protocol: str, delegates: int, payload: bytes) -> Block:
    """Let delegates on busy hosts commit one block, and measure its cost."""
    kind, formula = PROTOCOLS[protocol]
    sizes: list[int] = []
    weights = {f"mg{number:03}": 1 for number in range(1, delegates + 1)}
    world = create_busy_world(kind, weights)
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
