"""The daily records of a community in any market: memberships, readings, bills and invoices."""
