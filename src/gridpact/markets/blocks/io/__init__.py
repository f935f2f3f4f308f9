"""Scenario keys of the market of blocks, and its order files."""
