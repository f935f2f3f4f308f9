"""Simulated members that sign contracts with each other."""
