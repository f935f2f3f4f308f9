"""Fault injection into validator processes and into a ledger writer."""
