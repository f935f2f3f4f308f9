"""Agents of real and simulated members that sign contracts with each other."""
