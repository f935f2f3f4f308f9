"""The posted-price market on the ledger."""

from gridpact.markets.order_book.market import order_book

LISTING = order_book("listing", since=5)
