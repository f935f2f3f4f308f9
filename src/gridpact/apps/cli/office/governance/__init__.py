"""The commands for validators, elections and the move to another ledger."""
