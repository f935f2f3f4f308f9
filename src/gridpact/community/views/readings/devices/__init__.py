"""Readings of members' own devices, and their comparison with the billed readings."""
