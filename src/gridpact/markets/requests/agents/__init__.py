"""How simulated members request and offer."""
