"""The commands that preview, issue and send a period's documents."""
