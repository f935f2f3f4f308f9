"""Delegated proof of stake (DPoS): elected delegates take turns proposing and commit blocks."""
