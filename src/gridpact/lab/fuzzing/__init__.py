"""Fuzzers for transactions, consensus frames and clearing certificates."""
