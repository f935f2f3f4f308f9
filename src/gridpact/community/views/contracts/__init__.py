"""Offers and contracts as members, the office and the grid operator read them."""
