"""Open amounts, bank files, statements and reminders."""
