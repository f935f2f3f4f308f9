"""Scenario keys of the market of requests."""
