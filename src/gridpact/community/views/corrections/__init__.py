"""Views of the differences between what was invoiced and what holds now."""
