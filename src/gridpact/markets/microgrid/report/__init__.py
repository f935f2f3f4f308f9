"""Reports of the microgrid market."""
