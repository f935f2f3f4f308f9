"""Verified backups of a community: as folders, as archives, and on a schedule."""
