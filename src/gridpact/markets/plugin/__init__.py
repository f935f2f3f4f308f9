"""Plug-in markets: matching functions from other packages, whose results are validated."""
