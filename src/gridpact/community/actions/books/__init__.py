"""Actions on the accounts and entries of the books."""
