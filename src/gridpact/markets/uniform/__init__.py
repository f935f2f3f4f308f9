"""Centralised uniform-price auction, [WANG24] section 3.2.1 (3).

The price rule is in `gridpact.ledger.orderbook.uniform_price`, because certificates and
allowances trade by it too.
"""
