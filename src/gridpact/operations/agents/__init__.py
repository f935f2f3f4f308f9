"""Agents that trade for members: standing instructions, forecasts and quotes."""
