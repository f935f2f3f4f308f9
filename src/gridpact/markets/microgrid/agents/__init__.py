"""How simulated microgrids forecast, bid and deliver."""
