"""Pages of a live market simulation."""
