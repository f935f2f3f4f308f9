"""Actions that give a changed value its first day, or correct an invoiced period."""
