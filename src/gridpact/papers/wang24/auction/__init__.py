"""The two-stage auction compared with trading with the grid alone: [WANG24], section 4.1."""
