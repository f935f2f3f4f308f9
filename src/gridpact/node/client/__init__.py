"""Submission of transactions, to a running validator, an idle ledger or a parent chain.

It also has the certificates that HTTPS clients trust.
"""
