"""What a day of microgrids came to, for people."""
