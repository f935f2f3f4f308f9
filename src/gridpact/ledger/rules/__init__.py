"""Handlers of what every market needs, and the frame in which mechanisms add theirs."""
