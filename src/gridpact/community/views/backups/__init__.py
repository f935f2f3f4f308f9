"""Views of the office's copy, and of what its records lack after a restore."""
