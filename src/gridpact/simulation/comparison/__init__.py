"""Comparison of market designs on the same day: metrics, terminal table and HTML page."""
