"""A validator's health: gauges, conditions that need a person, and their HTTP endpoints."""
