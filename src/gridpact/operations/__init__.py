"""Unattended operation of a market: the duties of its roles, members' agents, and their loop."""
