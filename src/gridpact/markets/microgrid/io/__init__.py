"""Input files and built-in scenarios of the microgrid market."""
