"""What reports show of sharing: who got whose energy, and what each gained."""
