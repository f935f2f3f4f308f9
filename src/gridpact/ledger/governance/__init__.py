"""Proposals, by which the validators jointly change terms, roles, rules and their own seats."""
