"""Prices and fees of a community, each valid from a date."""
