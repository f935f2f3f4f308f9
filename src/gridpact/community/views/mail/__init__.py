"""Letters to many members at once: their recipients, their text and their PDF."""
