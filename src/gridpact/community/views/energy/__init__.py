"""Members' energy and money by day and by slot, cached beside the ledger."""
