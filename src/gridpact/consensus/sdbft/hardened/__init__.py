"""Hardened SDBFT: safe under synchrony while less than half of the delegates are Byzantine."""
