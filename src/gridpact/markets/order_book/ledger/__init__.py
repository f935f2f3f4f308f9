"""Ledger rules of order-book markets: orders, clearing and settlement."""
