"""Market designs, one folder each. `gridpact.core.registry` lists them by name."""

from gridpact.core.registry import MARKETS, Listing, load, order_books

__all__ = ["MARKETS", "Listing", "load", "order_books"]
