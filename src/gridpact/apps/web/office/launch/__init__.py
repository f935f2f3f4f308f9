"""The steps from the first invoices to a public site."""
