"""Bounded model checking of all interleavings of message deliveries and timeouts."""

from gridpact.lab.simulator.orders.exploration import Orders, explore, search
from gridpact.lab.simulator.orders.mutants import BROKEN_ORDERS
from gridpact.lab.simulator.orders.search import SearchResult

__all__ = ["BROKEN_ORDERS", "Orders", "SearchResult", "explore", "search"]
