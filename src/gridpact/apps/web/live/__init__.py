"""Pages of a market that trades while people watch."""
