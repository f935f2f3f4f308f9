"""Market designs, one folder each. `gridpact.core.registry` lists them by name.

A larger market keeps the code that replicas never run in up to four folders: `io` reads its files
and scenario keys, `agents` simulates its members, `solver` optimises with floats, and `report` adds
to reports.
"""

from gridpact.core.registry import MARKETS, Listing, load, order_books

__all__ = ["MARKETS", "Listing", "load", "order_books"]
