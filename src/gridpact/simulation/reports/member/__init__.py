"""The HTML page for a single member of a run."""
