"""Anchoring of child chains, whose block hashes are recorded on a parent chain."""
