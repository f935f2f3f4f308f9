"""The pay-as-bid auction on the ledger."""

from gridpact.markets.order_book.market import order_book

PAY_AS_BID = order_book("pay-as-bid", since=5)
