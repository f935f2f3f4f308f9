"""Validators, blocks, transactions and the audit."""
