"""How simulated members order energy for loads that can wait."""
