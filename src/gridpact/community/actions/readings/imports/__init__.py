"""The planning and storing of new readings."""
