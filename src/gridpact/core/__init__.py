"""Foundations of all other packages: errors, units, encoding, files, data model and text."""
