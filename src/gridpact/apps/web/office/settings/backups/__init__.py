"""The tab for the copy of the records, and for backups."""
