"""Simulated members of the request market."""
