"""What reports say of blocks."""
