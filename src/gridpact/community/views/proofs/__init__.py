"""The comparison of issued documents with the ledger."""
