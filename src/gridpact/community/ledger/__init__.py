"""The office's access to the state of its ledger."""
