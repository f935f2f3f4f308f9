"""Geometry of the SVG charts, which `templates/components/charts.html` draws."""
