"""Simulated members that place block orders for deferrable loads."""
