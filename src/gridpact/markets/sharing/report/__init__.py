"""Reports of energy sharing: allocations between members, and their gains."""
