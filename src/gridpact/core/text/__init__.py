"""Text for people: formats of amounts and times, and escaped HTML."""
