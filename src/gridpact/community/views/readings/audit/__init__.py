"""A cash auditor's comparison of the billed readings with the grid operator's own files."""
