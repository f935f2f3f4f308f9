"""Founding and administration of a community whose members trade in a market."""
