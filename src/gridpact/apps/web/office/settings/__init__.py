"""The community's settings and backups."""
