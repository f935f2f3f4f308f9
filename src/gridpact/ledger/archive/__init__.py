"""Archiving of invoiced periods, which bounds the live state of a community."""
