"""The commands that read and complete the books."""
