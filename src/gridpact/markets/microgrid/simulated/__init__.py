"""Simulated microgrids: forecasting, bidding and delivery."""
