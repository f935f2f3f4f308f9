"""What a market with an order book does on the ledger: orders, clearing, settlement."""
