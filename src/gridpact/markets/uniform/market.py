"""The uniform-price auction on the ledger."""

from gridpact.markets.order_book.market import order_book

UNIFORM = order_book("uniform", since=5)
