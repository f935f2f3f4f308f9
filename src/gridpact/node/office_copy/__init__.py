"""The encrypted copy of the office's records that every validator keeps beside its ledger."""
