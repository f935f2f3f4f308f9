"""Input and output files of the bilateral market."""
