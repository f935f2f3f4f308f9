"""Audits by replay, and proofs of state entries, transactions, commits and anchors."""
