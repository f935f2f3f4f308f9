"""The engines that may order transactions. This table is the only place that lists them.

Importing it loads none of them, so that `--help` can name them all.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module
from typing import TYPE_CHECKING, NamedTuple, cast

from gridpact.core.plugins import added

if TYPE_CHECKING:
    from gridpact.consensus.protocol import ConsensusProtocol


class Engine(NamedTuple):
    """What there is to say of an engine before it is loaded."""

    protocol: str = ""
    """Its `ConsensusProtocol` as `module:name`, run by `gridpact.node.replica`; empty: the engine
    has a host of its own."""
    weighted: bool = True
    """Whether the ledger's voting weights count; where not, the protocol finds out by itself who
    decides, and block records name all validators alike."""
    grows: bool = False
    """Whether a validator can be added while it runs; it follows the others."""
    follows: bool = True
    """Whether a validator without a vote gets what the others decide."""
    network: bool = True
    """Whether there is a process for each validator."""

    @property
    def elects(self) -> bool:
        """Whether members of a chain may elect some validators: those decide, the others follow."""
        return self.weighted and self.follows


VALIDATORS = 4
"""Of a chain that does not say how many, whatever decides it: the fewest of which one may lie."""
ENGINES = {
    "embedded": Engine(network=False),
    "memory": Engine(network=False),
    "raft": Engine("gridpact.consensus.raft.protocol:RAFT", follows=False),
    "weighted-raft": Engine("gridpact.consensus.raft.protocol:WEIGHTED_RAFT", follows=False),
    "sdbft": Engine("gridpact.consensus.sdbft.hardened.protocol:HARDENED", grows=True),
    "pbft": Engine("gridpact.consensus.pbft.protocol:PBFT", grows=True),
    "improved-pbft": Engine(
        "gridpact.consensus.pbft.improved.protocol:IMPROVED", weighted=False, grows=True
    ),
    "score-dpos": Engine("gridpact.consensus.dpos.hardened.protocol:SCORE", grows=True),
    "ea-dpos": Engine("gridpact.consensus.dpos.agents.protocol:AGENTS", weighted=False),
    "cometbft": Engine(),
}
"""By the name that block records and settings hold."""
ENGINES |= {name: Engine(place) for name, place in added("protocols", ENGINES).items()}
NETWORK_ENGINES = tuple(name for name, engine in ENGINES.items() if engine.network)
"""Those that start a process for each validator."""
REPLICA_ENGINES = tuple(name for name, engine in ENGINES.items() if engine.protocol)
"""Those whose replicas are ours."""


@cache
def protocol_of(engine: str) -> ConsensusProtocol:
    """Load the protocol of one of `REPLICA_ENGINES`."""
    module, _, name = ENGINES[engine].protocol.partition(":")
    return cast("ConsensusProtocol", getattr(import_module(module), name))
