"""Which blocks to accept: the best choice, found by branch and bound."""
