"""Energy routing: assignment of each trade's energy to paths through the grid [WANG24].

Routing uses only integers, so every replica computes the same paths. `solver` proposes paths with
lower losses, which `fault_of` validates.
"""

from gridpact.energy.routing.greedy import route_greedily
from gridpact.energy.routing.queue import losses_uwh, queue_hash
from gridpact.energy.routing.shortest_paths import Ways
from gridpact.energy.routing.validation import fault_of

__all__ = [
    "Ways",
    "fault_of",
    "losses_uwh",
    "queue_hash",
    "route_greedily",
]
