"""Clients of a market's HTTP API, for the meter program and for members' own scripts."""
