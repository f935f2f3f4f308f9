"""Simulated markets: scenarios, household agents, the runner and its reports."""
