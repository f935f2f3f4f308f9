"""Microgrids that bargain, [AEPS22]."""
