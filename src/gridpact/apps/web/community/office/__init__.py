"""Operator pages: a web interface to the `gridpact community` commands."""
