"""Scenario keys and order files of the block auction."""
