"""Readers for the file formats of bank statements."""
