"""Simulated members of a sharing community."""
