"""Bounded model checking of all interleavings of message deliveries and timeouts.

The search starts from states such as a lone commit, three different views or an equivocating
leader. PBFT groups have four replicas; SDBFT groups have three, with bounded delays if one is
Byzantine. After each order the group must commit a new block; without Byzantine replicas, also with
any one replica dead and all messages lost. No replica may break its signer's rules or suspect an
honest peer.

Equal states and commuting events are explored once, yet each further event multiplies the states by
three to ten.
"""

from gridpact.lab.simulator.orders.exploration import Orders, explore, search
from gridpact.lab.simulator.orders.mutants import BROKEN_ORDERS
from gridpact.lab.simulator.orders.search import SearchResult

__all__ = ["BROKEN_ORDERS", "Orders", "SearchResult", "explore", "search"]
