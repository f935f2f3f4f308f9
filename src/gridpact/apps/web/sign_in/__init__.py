"""The pages on which people sign in, and manage how they do so."""
