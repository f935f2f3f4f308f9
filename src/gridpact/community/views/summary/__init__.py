"""A member's money in one summary: owed, paid and saved."""
