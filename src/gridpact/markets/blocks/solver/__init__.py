"""Welfare-maximising selection of blocks by branch and bound."""
