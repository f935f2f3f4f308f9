"""The pages on which members change their own details."""
