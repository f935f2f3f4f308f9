"""Generators of the text in `docs/reference` that is derived from the source."""
