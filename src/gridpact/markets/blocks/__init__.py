"""Day-ahead auction with block orders, in which all slots of a day clear jointly."""
