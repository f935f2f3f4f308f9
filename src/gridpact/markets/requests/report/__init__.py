"""Reports of the request market."""
