"""Audits by replay, checked backups, and proofs of entries, transactions, commits and anchors."""
