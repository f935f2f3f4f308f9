"""The grid operator's duties in a market with grid limits."""
