"""The agent of a real member in the block market, and the operator's solver duty."""
