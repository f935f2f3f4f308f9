"""The two-stage double auction on the ledger."""

from gridpact.ledger.rules.interfaces import GENESIS3_RULES
from gridpact.markets.order_book.market import order_book

AUCTION = order_book("auction", since=GENESIS3_RULES)
