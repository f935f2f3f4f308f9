"""Members' balances, SEPA batches and the booking of bank statements."""
