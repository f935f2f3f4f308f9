"""Protocol mutants with one bug each, which some interleaving must expose."""

from copy import copy
from dataclasses import dataclass
from typing import cast

from gridpact.consensus.pbft import PbftReplica
from gridpact.consensus.pbft.protocol import PBFT, PbftProtocol
from gridpact.consensus.protocol import ConsensusProtocol
from gridpact.consensus.sdbft.hardened.protocol import HARDENED
from gridpact.lab.simulator.byzantine_mutants import (
    AbruptDelegate,
    CarelessReplica,
    ForgetfulReplica,
    HastyDelegate,
    HidingReplica,
    MajorityReplica,
    WaitingReplica,
)
from gridpact.lab.simulator.orders.exploration import search
from gridpact.lab.simulator.orders.search import SearchResult
from gridpact.lab.simulator.orders.start_states import (
    ANY_TIME,
    DECIDED,
    FIVE,
    FORGOTTEN,
    IN_TIME,
    LEFT,
    PREPARED,
    TWO_FACES,
    StartState,
)
from gridpact.lab.simulator.trial import LIVENESS

AGREEMENT = "state machine agreement"


@dataclass(frozen=True, slots=True)
class BrokenOrder:
    """A protocol mutant and the start state from which its bug is reachable."""

    protocol: PbftProtocol
    """The correct protocol."""
    replica: type[PbftReplica]
    rule: str
    """The property that must be violated."""
    beginning: StartState
    depth: int = 0
    """Number of events after the start state that suffice to expose the bug."""

    def search(self) -> SearchResult:
        """Explore all interleavings of the mutant up to `depth`."""
        broken = copy(self.protocol)
        broken.replica_kind = self.replica
        return search(cast(ConsensusProtocol, broken), self.beginning, self.depth)


BROKEN_ORDERS = {
    "a leader waits for what only it may propose": BrokenOrder(
        PBFT, WaitingReplica, LIVENESS, ANY_TIME[PREPARED]
    ),
    "what was prepared is hidden": BrokenOrder(
        PBFT, HidingReplica, "promises are kept", ANY_TIME[DECIDED]
    ),
    "what was prepared is ignored": BrokenOrder(
        PBFT, CarelessReplica, AGREEMENT, ANY_TIME[DECIDED]
    ),
    "votes not persisted": BrokenOrder(PBFT, ForgetfulReplica, AGREEMENT, ANY_TIME[FORGOTTEN]),
    "more than half decides": BrokenOrder(PBFT, MajorityReplica, AGREEMENT, FIVE),
    "blocks committed at once": BrokenOrder(
        HARDENED, HastyDelegate, AGREEMENT, IN_TIME[TWO_FACES], 5
    ),
    "no pause after leaving a view": BrokenOrder(
        HARDENED, AbruptDelegate, AGREEMENT, IN_TIME[LEFT], 5
    ),
}
"""Model-checking mutants, keyed by a description of the bug."""
