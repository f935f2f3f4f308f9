"""Views of meter readings: their completeness, their sources and their audit."""
