"""Every change of a community, for commands, pages, the inbox and programs alike."""
