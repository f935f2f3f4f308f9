"""Construction and signing of transactions, and the keys of simulated members."""
