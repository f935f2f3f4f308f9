"""The truthful double auction on the ledger."""

from gridpact.markets.order_book.market import order_book

MUDA = order_book("muda", since=5)
