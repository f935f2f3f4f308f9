"""Energy routing: over which branches the energy of each trade goes [WANG24].

Integers only, so that every replica gets the same paths; `solving` proposes better ones, which
`fault_of` checks.
"""

from gridpact.energy.routing.greedy import route_greedily
from gridpact.energy.routing.queue import losses_uwh, queue_hash
from gridpact.energy.routing.shortest_paths import Ways
from gridpact.energy.routing.validation import RoutingFault, fault_of

__all__ = [
    "RoutingFault",
    "Ways",
    "fault_of",
    "losses_uwh",
    "queue_hash",
    "route_greedily",
]
