"""Import of meter readings, estimates for gaps, and the settlement of complete days."""
