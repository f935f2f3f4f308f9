"""The pages outside the market that need no account."""
