"""The market in which buyers choose from posted offers, on the ledger."""

from gridpact.markets.order_book.market import order_book

LISTING = order_book("listing", since=5)
