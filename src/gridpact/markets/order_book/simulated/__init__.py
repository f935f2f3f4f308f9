"""Simulated members of order-book markets: households that quote their forecast net energy."""
