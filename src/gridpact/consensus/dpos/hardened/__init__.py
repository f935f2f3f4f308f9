"""Hardened composite-score DPoS: safe and live while under a third of the delegates are faulty."""
