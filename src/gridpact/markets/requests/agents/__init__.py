"""Agents of real and simulated members of the request market."""
