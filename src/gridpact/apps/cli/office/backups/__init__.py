"""The commands that protect and recover a community's records and keys."""
