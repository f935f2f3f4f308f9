"""The commands that import meter readings."""
