"""The continuous double auction on the ledger."""

from gridpact.markets.order_book.market import order_book

CONTINUOUS = order_book("continuous", since=5)
"""Each trade at the price of the order that was there first."""
