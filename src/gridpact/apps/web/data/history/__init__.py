"""Members' energy and money over time, derived from a ledger of any kind."""
