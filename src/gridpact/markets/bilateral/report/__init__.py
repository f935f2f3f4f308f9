"""Reports of the bilateral market."""
