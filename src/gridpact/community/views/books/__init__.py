"""The year's books: statements, reminders, VAT and the result, computed from the journal."""
