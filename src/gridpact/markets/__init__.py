"""Market designs, one folder each. `gridpact.core.registry` lists them by name.

A larger market keeps the code that replicas never run in up to five folders: `io` reads its files
and scenario keys, `agents` bids for real members, `simulated` has the members of simulations,
`solver` optimises with floats, and `report` adds to reports. `simulated` may import `agents`, but
never the reverse.
"""

from gridpact.core.registry import MARKETS, Listing, load, order_books

__all__ = ["MARKETS", "Listing", "load", "order_books"]
