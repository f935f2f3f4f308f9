"""What people bring to a market of contracts between two members."""
