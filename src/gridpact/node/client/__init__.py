"""Submission of transactions, to a running validator, an idle ledger or a parent chain."""
