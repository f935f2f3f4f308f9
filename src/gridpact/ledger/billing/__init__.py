"""The steps from a final day to an invoice: billing, issuing documents and ending the day."""
