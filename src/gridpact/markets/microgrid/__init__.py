"""Microgrids that bargain over a window of slots, [AEPS22]."""
