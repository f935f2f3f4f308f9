"""Reports of the block auction."""
