"""Read-only views of a community, for commands, pages and programs."""
