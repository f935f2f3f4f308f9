"""What reports say of contracts between two members."""
