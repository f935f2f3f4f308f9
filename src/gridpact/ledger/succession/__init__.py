"""Successor chains: freezing a chain, and importing its state into the chain that follows it."""
