"""The continuous double auction on the ledger."""

from gridpact.markets.order_book.market import order_book

CONTINUOUS = order_book("continuous", since=5)
"""Market that prices each trade at the resting order's price."""
